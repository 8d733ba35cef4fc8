# Debian installs h11, setuptools, and the web servers and HTTP libraries for its own Python.
set(Python3_EXECUTABLE /usr/bin/python3)

set(files package fork lifetime interrupts safety interface misuse failures sharing renewals timing lock_timing ownership
    web_servers recipes failure_reasons routing starts transports)
holdfast_process_tests("sdk python only" ${files})
list(TRANSFORM files PREPEND "sdk python only: ")
set_tests_properties(${files} PROPERTIES LABELS sdk)
set_tests_properties("sdk python only: package" PROPERTIES RESOURCE_LOCK sdk_package COST 20)
