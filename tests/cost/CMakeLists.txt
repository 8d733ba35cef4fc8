holdfast_process_tests(cost count watchers)
set_tests_properties("cost: watchers" PROPERTIES RUN_SERIAL ON)

# What people run is what is counted: not what nobody optimised, or what a sanitizer wrote into it.
set(skipped "")
if(NOT CMAKE_BUILD_TYPE STREQUAL "Release" OR NOT HOLDFAST_MIMALLOC)
  set(skipped --skip "only the release preset is counted, this is ${CMAKE_BUILD_TYPE}")
endif()
add_test(NAME "cost: a put and a get take no more instructions than they did"
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/count.py ${skipped})
set_tests_properties(
  "cost: a put and a get take no more instructions than they did"
  PROPERTIES LABELS cost TIMEOUT 900 RUN_SERIAL ON SKIP_RETURN_CODE 77
             ENVIRONMENT "HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
