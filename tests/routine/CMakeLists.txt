# The Python SDK and Consul's client need packages that Debian installs for its own Python.
set(Python3_EXECUTABLE /usr/bin/python3)

set(variables PYTHONPATH=path_list_append:${PROJECT_SOURCE_DIR}/tests/sdk SDK_GO_BUILD=set:${CMAKE_BINARY_DIR}/sdk/go
              SDK_JAVA_BUILD=set:${CMAKE_BINARY_DIR}/sdk/java SDK_JS_BUILD=set:${CMAKE_BINARY_DIR}/sdk/js)

holdfast_process_tests(routine routine)
# ROUTINE_SECONDS can ask for hours, and the waits of each step have their own deadlines.
set_tests_properties("routine: routine" PROPERTIES FIXTURES_REQUIRED "sdk_go;sdk_java;sdk_js" RUN_SERIAL ON TIMEOUT 14400
                                                   ENVIRONMENT_MODIFICATION "${variables}")

holdfast_process_tests(operations routine)
set_tests_properties("operations: routine" PROPERTIES FIXTURES_REQUIRED "sdk_go;sdk_java;sdk_js" ENVIRONMENT_MODIFICATION
                                                      "${variables};ROUTINE_STEPS=set:operations,quota_rollback,no_delete")
