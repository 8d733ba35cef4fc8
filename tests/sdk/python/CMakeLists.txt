# A fixture installs the libraries, so that no test's time limit includes the download.
add_test(NAME "sdk python: install current" COMMAND ${with_libraries} current true)
set_tests_properties("sdk python: install current" PROPERTIES LABELS sdk FIXTURES_SETUP sdk_python_current COST 100 TIMEOUT 1800)

set(files package fork lifetime interrupts safety interface misuse failures sharing renewals timing lock_timing ownership
    web_servers recipes decorator annotations failure_reasons routing search starts transports frozen_time frameworks types)
set(Python3_EXECUTABLE ${with_libraries} current python)
holdfast_process_tests("sdk python only" ${files})
list(TRANSFORM files PREPEND "sdk python only: " OUTPUT_VARIABLE names)
set_tests_properties(${names} PROPERTIES LABELS sdk FIXTURES_REQUIRED sdk_python_current)
set_tests_properties("sdk python only: package" PROPERTIES RESOURCE_LOCK sdk_package COST 20)
