set(build ${CMAKE_BINARY_DIR}/sdk/js)
add_test(NAME "sdk js only: build" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build.sh ${build})
set_tests_properties("sdk js only: build" PROPERTIES LABELS sdk FIXTURES_SETUP sdk_js TIMEOUT 1200 PROCESSORS 3 COST 100)

file(GLOB files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *_test.mjs)
foreach(file ${files})
  string(REPLACE "_test.mjs" "" name ${file})
  add_test(NAME "sdk js only: ${name}" COMMAND ${HOLDFAST_NODE_TEST} ${build}/app/${file})
  set_tests_properties("sdk js only: ${name}" PROPERTIES LABELS sdk FIXTURES_REQUIRED sdk_js TIMEOUT 600
                       SKIP_RETURN_CODE 77 COST 10 ENVIRONMENT "HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endforeach()
# The tests of Next.js and of the npm and Python packages each keep one core busy, so only one of them runs at a time.
set_tests_properties("sdk js only: package" "sdk js only: next" PROPERTIES RESOURCE_LOCK sdk_package COST 20)
