if(NOT HOLDFAST_CONSOLE)
  return()
endif()

# The test tools are installed separately, so that a build downloads only what the bundle needs.
set(console ${PROJECT_SOURCE_DIR}/console)
set(modules ${HOLDFAST_CONSOLE_WORK_DIR}/test_modules)
add_test(NAME "console: install the test tools"
         COMMAND ${CMAKE_COMMAND} -DSOURCE=${console} -DMODULES=${modules} -P ${PROJECT_SOURCE_DIR}/cmake/NpmInstall.cmake)
set_tests_properties("console: install the test tools" PROPERTIES LABELS console FIXTURES_SETUP console_modules TIMEOUT 600)

# holdfast_console_test(NAME COMMAND...): the test takes two slots, because it computes.
function(holdfast_console_test name)
  add_test(NAME "console: ${name}" COMMAND ${ARGN})
  set_tests_properties("console: ${name}" PROPERTIES LABELS console FIXTURES_REQUIRED console_modules TIMEOUT 600 PROCESSORS 2
                       ENVIRONMENT "HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};HOLDFAST_NPM_DIR=${modules}")
endfunction()

holdfast_console_test("types and lint" node ${console}/check.mjs ${modules} $<TARGET_FILE:holdfastd>)

# Each file holds one of two locks, so at most two browsers run at a time.
file(GLOB files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.mjs)
set(lock 0)
foreach(file ${files})
  string(REGEX REPLACE ".*/(.*)_test.mjs" "\\1" name ${file})
  holdfast_console_test(${name} ${HOLDFAST_NODE_TEST} ${file})
  set_tests_properties("console: ${name}" PROPERTIES SKIP_RETURN_CODE 77 COST 20 RESOURCE_LOCK browser_${lock})
  math(EXPR lock "1 - ${lock}")
endforeach()

# Chromium copies 45 MB of requests to its debugging connection, so the duration of a step depends on the free CPU time.
set_tests_properties("console: large_rollback" PROPERTIES RUN_SERIAL ON COST 1000)
