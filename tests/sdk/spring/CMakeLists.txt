foreach(check test example)
  add_test(NAME "sdk spring: ${check}" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check.sh ${check})
  set_tests_properties("sdk spring: ${check}" PROPERTIES LABELS sdk COST 60 TIMEOUT 1800
    ENVIRONMENT "HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};SDK_SPRING_BUILD=${CMAKE_BINARY_DIR}/sdk/spring")
endforeach()
set_tests_properties("sdk spring: test" PROPERTIES FIXTURES_SETUP sdk_spring RESOURCE_LOCK maven)
# Five applications start at once.
set_tests_properties("sdk spring: example" PROPERTIES FIXTURES_REQUIRED sdk_spring RUN_SERIAL TRUE)
