foreach(language python go cpp java js)
  add_subdirectory(${language})
endforeach()

# The Python SDK needs h11, which Debian installs for its own Python.
set(Python3_EXECUTABLE /usr/bin/python3)

set(scenarios situations keys watches locks cancellation services workers outages faults names balancer connections scale recipes reasons caches settings teams)
# These SDKs are built once, by the test that sets up their fixture.
set(built_sdks go java js)
set(builds SDK_JAVA_BUILD=set:${CMAKE_BINARY_DIR}/sdk/java SDK_JS_BUILD=set:${CMAKE_BINARY_DIR}/sdk/js)
foreach(sdk python asyncio cpp ${built_sdks})
  set(selected ${scenarios})
  if(NOT sdk STREQUAL cpp)  # The C++ library has no HTTP transport.
    list(APPEND selected calls)
  endif()
  holdfast_process_tests("sdk ${sdk}" ${selected})
  list(TRANSFORM selected PREPEND "sdk ${sdk}: " OUTPUT_VARIABLE names)
  set_tests_properties(${names} PROPERTIES LABELS sdk ENVIRONMENT_MODIFICATION "SDK=set:${sdk};${builds}")
  if(sdk IN_LIST built_sdks)
    set_tests_properties(${names} PROPERTIES FIXTURES_REQUIRED sdk_${sdk})
  endif()
endforeach()
holdfast_process_tests(sdk command history history_rules mutation orders)
set_tests_properties("sdk: history" "sdk: orders" PROPERTIES FIXTURES_REQUIRED "sdk_go;sdk_java;sdk_js" ENVIRONMENT_MODIFICATION "${builds}")

add_test(NAME "sdk java: version" COMMAND grep -F "<version>${PROJECT_VERSION}</version>" ${PROJECT_SOURCE_DIR}/client/java/pom.xml)
add_test(NAME "sdk js: version" COMMAND grep -F "\"version\": \"${PROJECT_VERSION}\"" ${PROJECT_SOURCE_DIR}/client/js/package.json)
set_tests_properties("sdk java: version" "sdk js: version" PROPERTIES LABELS sdk)
