# python3-consul and Patroni are installed for Debian's Python.
set(Python3_EXECUTABLE /usr/bin/python3)

file(GLOB files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.py)
list(TRANSFORM files REPLACE "_test\\.py$" "")
holdfast_process_tests(consul ${files})
set_property(TEST "consul: faults" APPEND PROPERTY ENVIRONMENT_MODIFICATION "PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/tests/sdk")
