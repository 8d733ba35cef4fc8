# The targets with a driver that needs no libFuzzer: it replays corpora and regressions, in every build.
set(fault_vfs ${CMAKE_SOURCE_DIR}/tests/storage/fault_vfs.cc ${CMAKE_SOURCE_DIR}/tests/storage/faulty_disk.cc)
holdfast_test(fuzz PRECOMPILED test_calls SOURCES ${fault_vfs} EXCLUDE libfuzzer_entry.cc LINK holdfast_server)
# Without HAVE_STDBOOL_H, ldns redefines bool for the rest of the unit.
target_compile_definitions(test_fuzz PRIVATE HAVE_STDBOOL_H HOLDFAST_FUZZ_INPUTS="${CMAKE_CURRENT_SOURCE_DIR}")

# The fuzzers themselves: clang only, and everything they link has to be compiled for it (preset fuzz). Each links
# no more than its target needs.
if(HOLDFAST_FUZZ)
  function(add_fuzzer target)
    cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
    add_executable(fuzz_${target} libfuzzer_entry.cc ${ARG_SOURCES})
    target_compile_definitions(fuzz_${target} PRIVATE HOLDFAST_FUZZ_TARGET=${target})
    target_include_directories(fuzz_${target} PRIVATE ${CMAKE_SOURCE_DIR})
    target_link_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
    target_link_libraries(fuzz_${target} PRIVATE ${ARG_LINK} holdfast_warnings)
  endfunction()
  add_fuzzer(peer_frame SOURCES peer_frame.cc LINK holdfast_peer)
  foreach(target rpc_stream grpc_stream http_stream etcd_methods)
    add_fuzzer(${target} SOURCES ${target}.cc server_under_fire.cc LINK holdfast_rpc_etcd holdfast_server)
  endforeach()
  add_fuzzer(apply SOURCES apply.cc machine_check.cc LINK holdfast_state)
  add_fuzzer(snapshot_rows SOURCES snapshot_rows.cc apply.cc machine_check.cc LINK holdfast_state)
  add_fuzzer(wal_scan SOURCES wal_scan.cc ${fault_vfs} LINK holdfast_storage)
  add_fuzzer(native_json SOURCES native_json.cc LINK holdfast_rpc_http)
  add_fuzzer(dns_query SOURCES dns_query.cc LINK holdfast_rpc_dns)
  add_fuzzer(consul_filter SOURCES consul_filter.cc LINK holdfast_rpc_consul)
  add_fuzzer(etcd_snapshot SOURCES etcd_snapshot.cc LINK holdfast_import)
endif()
