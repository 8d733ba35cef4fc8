# The tests run Maven themselves, so that the build does not need a JDK.
foreach(check build test checkstyle)
  add_test(NAME "sdk java: ${check}" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check.sh ${check})
  set_tests_properties(
    "sdk java: ${check}"
    PROPERTIES LABELS sdk TIMEOUT 900 ENVIRONMENT
               "HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};SDK_JAVA_BUILD=${CMAKE_BINARY_DIR}/sdk/java")
endforeach()
set_tests_properties("sdk java: build" PROPERTIES FIXTURES_SETUP sdk_java)
holdfast_compiler_tests("sdk java: build")
set_tests_properties("sdk java: test" PROPERTIES FIXTURES_REQUIRED sdk_java SKIP_RETURN_CODE 77 COST 20)
