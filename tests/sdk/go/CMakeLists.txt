# The tests run the Go toolchain themselves, so that the build does not need Go.
set(names)
foreach(check build test grpc vet staticcheck gofmt)
  add_test(NAME "sdk go: ${check}" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check.sh ${check})
  list(APPEND names "sdk go: ${check}")
endforeach()
set_tests_properties(${names} PROPERTIES LABELS sdk TIMEOUT 900 ENVIRONMENT
                                         "HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties("sdk go: build" PROPERTIES FIXTURES_SETUP sdk_go)
holdfast_compiler_tests("sdk go: build" "sdk go: grpc" "sdk go: vet" "sdk go: staticcheck")
set_tests_properties("sdk go: test" PROPERTIES FIXTURES_REQUIRED sdk_go SKIP_RETURN_CODE 77)
