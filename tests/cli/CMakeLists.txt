if(NOT TARGET holdfast OR NOT TARGET holdfastd)
  return()
endif()
holdfast_test(cli LINK holdfast_cli)
include(${CMAKE_SOURCE_DIR}/tests/cluster/process_test.cmake)
holdfast_process_tests(cli usage shapes watching lock lock_command guard terminal register checks compact snapshot tls cert txn previous past
                       rollback values files import pages http_page users login rotation lock_modes nested_locks jobs locks_page render render_data tutorial input_limits)
