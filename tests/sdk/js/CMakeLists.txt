file(GLOB files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *_test.mjs)

# js_tests(LABEL FOLDER [NODE version] [LIBRARIES oldest] FILES file...): builds the SDK in sdk/FOLDER, and runs the files.
function(js_tests label folder)
  cmake_parse_arguments(ARG "" "NODE;LIBRARIES" FILES ${ARGN})
  set(build ${CMAKE_BINARY_DIR}/sdk/${folder})
  set(prefix "${label} js only")
  set(launcher "")
  if(ARG_NODE)
    set(launcher ${CMAKE_CURRENT_SOURCE_DIR}/with_node.sh ${ARG_NODE})
  endif()

  holdfast_background_test(${label} "${prefix}: build" ${launcher} ${CMAKE_CURRENT_SOURCE_DIR}/build.sh ${build} ${ARG_LIBRARIES})
  set_tests_properties("${prefix}: build" PROPERTIES FIXTURES_SETUP sdk_${folder} SKIP_RETURN_CODE 77)
  foreach(file ${ARG_FILES})
    string(REPLACE "_test.mjs" "" name ${file})
    add_test(NAME "${prefix}: ${name}" COMMAND ${launcher} ${HOLDFAST_NODE_TEST} ${build}/app/${file})
    set_tests_properties("${prefix}: ${name}" PROPERTIES LABELS ${label} FIXTURES_REQUIRED sdk_${folder} TIMEOUT 600
                         SKIP_RETURN_CODE 77 COST 10 ENVIRONMENT "HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
  endforeach()
  # The tests of the npm and Python packages each keep one core busy, so only one of them runs at a time.
  set_tests_properties("${prefix}: package" PROPERTIES RESOURCE_LOCK sdk_package COST 20)
endfunction()

js_tests(sdk js FILES ${files})
set_tests_properties("sdk js only: next" PROPERTIES LABELS sdk_newest RESOURCE_LOCK sdk_package COST 20)
list(REMOVE_ITEM files next_test.mjs)
js_tests(sdk_oldest js_oldest NODE 18 LIBRARIES oldest FILES ${files})
