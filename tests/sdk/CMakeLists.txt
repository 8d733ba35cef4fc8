set(with_libraries ${CMAKE_CURRENT_SOURCE_DIR}/python/with-libraries)

foreach(language python go cpp java js spring)
  add_subdirectory(${language})
endforeach()

# These SDKs are built once, by the test that sets up their fixture.
set(built_sdks go java js)
set(builds SDK_GO_BUILD=set:${CMAKE_BINARY_DIR}/sdk/go SDK_JAVA_BUILD=set:${CMAKE_BINARY_DIR}/sdk/java
           SDK_JS_BUILD=set:${CMAKE_BINARY_DIR}/sdk/js)

# holdfast_scenarios(LABEL SDK FILE... [PART front_end | core]): runs each FILE_test.py through the SDK's adapter.
function(holdfast_scenarios label sdk)
  cmake_parse_arguments(ARG "" PART "" ${ARGN})
  if(sdk IN_LIST built_sdks)
    set(fixture sdk_${sdk})
  elseif(NOT sdk STREQUAL cpp)
    set(fixture sdk_python_current)
    list(PREPEND Python3_EXECUTABLE ${with_libraries} current)
  endif()
  holdfast_process_tests("${label} ${sdk}" ${ARG_UNPARSED_ARGUMENTS})
  list(TRANSFORM ARG_UNPARSED_ARGUMENTS PREPEND "${label} ${sdk}: " OUTPUT_VARIABLE names)
  set_tests_properties(${names} PROPERTIES LABELS ${label} ENVIRONMENT_MODIFICATION "SDK=set:${sdk};SDK_PART=set:${ARG_PART};${builds}")
  if(fixture)
    set_tests_properties(${names} PROPERTIES FIXTURES_REQUIRED ${fixture})
  endif()
endfunction()

# The files are grouped by what they test under asyncio: its own front end, the core that `python` also tests, or both.
# A mixed file divides its scenarios with asyncio_split.py.
set(front_end situations locks cancellation recipes reasons nesting runs)
set(core faults names connections spares restores staying layers)
set(mixed keys watches services workers outages scale caches settings teams)
set(other_routes name_failover balancer)

foreach(sdk python cpp ${built_sdks})
  holdfast_scenarios(sdk ${sdk} ${core} ${front_end} ${mixed})
  holdfast_scenarios(sdk_matrix ${sdk} ${other_routes})
endforeach()
foreach(sdk python asyncio ${built_sdks}) # The C++ library has no HTTP transport.
  holdfast_scenarios(sdk ${sdk} calls rejections)
endforeach()
holdfast_scenarios(sdk asyncio ${front_end})
holdfast_scenarios(sdk asyncio ${mixed} PART front_end)
holdfast_scenarios(sdk_matrix asyncio ${core} ${other_routes})
holdfast_scenarios(sdk_matrix asyncio ${mixed} PART core)

holdfast_process_tests(sdk command history history_rules orders)
set_tests_properties("sdk: history" "sdk: orders" PROPERTIES FIXTURES_REQUIRED "sdk_go;sdk_java;sdk_js;sdk_python_current"
                                                             COST 15 ENVIRONMENT_MODIFICATION "${builds}")
holdfast_process_tests(sdk_matrix command_failover)
holdfast_process_tests(mutations mutation)

add_test(NAME "sdk java: version" COMMAND grep -F "<version>${PROJECT_VERSION}</version>" ${PROJECT_SOURCE_DIR}/client/java/pom.xml)
add_test(NAME "sdk js: version" COMMAND grep -F "\"version\": \"${PROJECT_VERSION}\"" ${PROJECT_SOURCE_DIR}/client/js/package.json)
set_tests_properties("sdk java: version" "sdk js: version" PROPERTIES LABELS lint)
