holdfast_process_tests(openapi document requests tools)
set_property(TEST "openapi: tools" APPEND PROPERTY ENVIRONMENT "HOLDFAST_NPM_DIR=${CMAKE_CURRENT_BINARY_DIR}/npm")
