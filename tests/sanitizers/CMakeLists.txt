if(CMAKE_BUILD_TYPE STREQUAL Release)
  set(build "sanitizers: build")
  add_test(NAME ${build} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compile)
  set_tests_properties(${build} PROPERTIES LABELS sanitizers FIXTURES_SETUP sanitized)
  holdfast_compiler_tests(${build})

  # Instrumented servers are so slow that they miss their timeouts if they share the cores with other tests.
  set(run "sanitizers: the server, the library and the command pass a short run")
  add_test(NAME ${run} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run)
  set_tests_properties(${run} PROPERTIES LABELS sanitizers FIXTURES_REQUIRED sanitized RUN_SERIAL ON TIMEOUT 1200)
endif()
