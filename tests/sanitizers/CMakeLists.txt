if(CMAKE_BUILD_TYPE STREQUAL Release)
  set(build "sanitizers: build")
  add_test(NAME ${build} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compile ${CMAKE_BINARY_DIR})
  set_tests_properties(${build} PROPERTIES LABELS sanitizers FIXTURES_SETUP sanitized)
  holdfast_background_test(${build})

  # Instrumented servers are so slow that they miss their timeouts if they share the cores with other tests.
  set(run "sanitizers: the server and its network code pass under ASan and UBSan")
  add_test(NAME ${run} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${CMAKE_BINARY_DIR})
  set_tests_properties(${run} PROPERTIES LABELS sanitizers FIXTURES_REQUIRED sanitized RUN_SERIAL ON TIMEOUT 1200)
endif()
