# holdfast_python_sdk_tests(LABEL LIBRARIES NAME FILE...): runs each FILE_test.py with a set of `with-libraries`.
function(holdfast_python_sdk_tests label libraries name)
  set(Python3_EXECUTABLE ${with_libraries} ${libraries} python)
  holdfast_process_tests("${name}" ${ARGN})
  list(TRANSFORM ARGN PREPEND "${name}: " OUTPUT_VARIABLE names)
  set_tests_properties(${names} PROPERTIES LABELS ${label} FIXTURES_REQUIRED sdk_python_${libraries})
  if("package" IN_LIST ARGN)
    set_tests_properties("${name}: package" PROPERTIES RESOURCE_LOCK sdk_package COST 20)
  endif()
endfunction()

# holdfast_python_libraries(LABEL LIBRARIES): the fixture that installs the set, so that no test's time limit includes the download.
function(holdfast_python_libraries label libraries)
  set(name "${label} python: install ${libraries}")
  add_test(NAME "${name}" COMMAND ${with_libraries} ${libraries} true)
  set_tests_properties("${name}" PROPERTIES LABELS ${label} FIXTURES_SETUP sdk_python_${libraries} SKIP_RETURN_CODE 77 COST 100
                                            TIMEOUT 1800)
endfunction()

holdfast_python_libraries(sdk current)
holdfast_python_libraries(sdk_oldest oldest)
holdfast_python_libraries(sdk_oldest oldest-httpx2)

set(files package fork lifetime interrupts safety interface misuse failures sharing renewals timing lock_timing ownership
    web_servers recipes decorator failure_reasons routing search starts transports frozen_time)
holdfast_python_sdk_tests(sdk current "sdk python only" ${files} frameworks types)
holdfast_python_sdk_tests(sdk_oldest oldest "sdk_oldest python only" ${files})
holdfast_python_sdk_tests(sdk_oldest oldest-httpx2 "sdk_oldest python httpx2" transports)
