# PyYAML is installed for Debian's Python.
set(Python3_EXECUTABLE /usr/bin/python3)

holdfast_process_tests(kubernetes chart jwt values)
add_test(NAME "kubernetes: build the image"
         COMMAND sh -c [[rm -rf "$1" && exec "$0" --output "$1" image]]
                 ${CMAKE_SOURCE_DIR}/scripts/release ${CMAKE_CURRENT_BINARY_DIR}/dist)
set_tests_properties("kubernetes: build the image" PROPERTIES LABELS kubernetes FIXTURES_SETUP kubernetes_image)
holdfast_compiler_tests("kubernetes: build the image")
# The first run also installs Kubernetes.
set_tests_properties("kubernetes: chart" PROPERTIES TIMEOUT 1500 PROCESSORS 2 COST 700 FIXTURES_REQUIRED kubernetes_image)
# The test waits ten minutes for a token to expire.
set(sdk ${CMAKE_BINARY_DIR}/sdk)
set_tests_properties(
  "kubernetes: jwt" PROPERTIES TIMEOUT 1500 COST 700 FIXTURES_REQUIRED "sdk_go;sdk_java;sdk_js;sdk_python_current"
                               ENVIRONMENT_MODIFICATION "SDK_GO_BUILD=set:${sdk}/go;SDK_JAVA_BUILD=set:${sdk}/java;SDK_JS_BUILD=set:${sdk}/js")
