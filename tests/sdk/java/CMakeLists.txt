# The tests run Maven themselves, so that the build does not need a JDK.
set(script ${CMAKE_CURRENT_SOURCE_DIR}/check.sh)
holdfast_background_test(sdk "sdk java: build" ${script} build)
add_test(NAME "sdk java: test" COMMAND ${script} test)
add_test(NAME "sdk java: checkstyle" COMMAND ${script} checkstyle)
set(variables HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY} SDK_JAVA_BUILD=${CMAKE_BINARY_DIR}/sdk/java)
set_tests_properties("sdk java: build" "sdk java: test" "sdk java: checkstyle" PROPERTIES ENVIRONMENT "${variables}")
set_tests_properties("sdk java: build" PROPERTIES FIXTURES_SETUP sdk_java)
set_tests_properties("sdk java: test" PROPERTIES LABELS sdk FIXTURES_REQUIRED sdk_java COST 20 TIMEOUT 900)
set_tests_properties("sdk java: checkstyle" PROPERTIES LABELS lint TIMEOUT 900)

foreach(application spring grpc)
  add_test(NAME "sdk java: ${application}" COMMAND ${script} ${application})
  set_tests_properties("sdk java: ${application}" PROPERTIES LABELS sdk ENVIRONMENT "${variables}" FIXTURES_REQUIRED sdk_java
                                                             RESOURCE_LOCK maven COST 20 TIMEOUT 1800)
endforeach()
