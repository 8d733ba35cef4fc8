# The in-memory cluster, which the tests of every protocol use.
add_library(holdfast_test_cluster STATIC cluster.cc stall_free_clock.cc)
set_target_properties(holdfast_test_cluster PROPERTIES UNITY_BUILD OFF)
target_link_libraries(holdfast_test_cluster PUBLIC holdfast_rpc holdfast_server PRIVATE holdfast_catch holdfast_warnings)
holdfast_use_precompiled(holdfast_test_cluster test_calls)
# See stall_free_clock.cc. The first symbol is std::chrono::steady_clock::now().
foreach(symbol _ZNSt6chrono3_V212steady_clock3nowEv epoll_wait)
  target_link_options(holdfast_test_cluster INTERFACE LINKER:--wrap=${symbol},--undefined=__wrap_${symbol})
endforeach()

holdfast_test(rpc REAL_TIME EXCLUDE cluster.cc stall_free_clock.cc PRECOMPILED test_calls LINK holdfast_test_cluster)
add_subdirectory(dns)
add_subdirectory(etcd)
add_subdirectory(http)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC takes the result of a lookup for a reference to its temporary key.
  target_compile_options(test_rpc PRIVATE -Wno-dangling-reference)
endif()
