# The tests run Maven themselves, so that the build does not need a JDK.
set(script ${CMAKE_CURRENT_SOURCE_DIR}/check.sh)
holdfast_background_test(sdk "sdk java: build" ${script} build)
add_test(NAME "sdk java: test" COMMAND ${script} test)
add_test(NAME "sdk java: checkstyle" COMMAND ${script} checkstyle)
set_tests_properties("sdk java: build" "sdk java: test"
                     PROPERTIES ENVIRONMENT "HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};SDK_JAVA_BUILD=${CMAKE_BINARY_DIR}/sdk/java")
set_tests_properties("sdk java: build" PROPERTIES FIXTURES_SETUP sdk_java)
set_tests_properties("sdk java: test" PROPERTIES LABELS sdk FIXTURES_REQUIRED sdk_java SKIP_RETURN_CODE 77 COST 20 TIMEOUT 900)
set_tests_properties("sdk java: checkstyle" PROPERTIES LABELS lint TIMEOUT 900)
