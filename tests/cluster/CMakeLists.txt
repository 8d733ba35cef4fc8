if(NOT TARGET holdfast OR NOT TARGET holdfastd)
  return()
endif()
include(${CMAKE_SOURCE_DIR}/tests/cluster/process_test.cmake)
holdfast_process_tests(cluster failover outage health queue restart starting strangers membership member_commands ending full_disk following operating operators restore examples tls metrics ports service
                       registry routing resolver users audit logins peer_secret elections dns dns_clients prometheus proxies large_lists queries memory many_watchers buffers response_memory http_routes http_waiting blocking_reads streams console
                       discovery discovery_srv discovery_resolver)

# The README's first command; the programs are built already, so this is the tour alone.
if(TARGET log_agent AND CMAKE_BINARY_DIR STREQUAL "${CMAKE_SOURCE_DIR}/build/release")
  add_test(NAME "cluster: quickstart" COMMAND ${CMAKE_SOURCE_DIR}/scripts/quickstart)
  set_tests_properties("cluster: quickstart" PROPERTIES LABELS cluster TIMEOUT 180 RUN_SERIAL ON)
endif()
