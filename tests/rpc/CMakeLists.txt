# The in-memory cluster, which the tests of every protocol use.
add_library(holdfast_test_cluster STATIC cluster.cc)
set_target_properties(holdfast_test_cluster PROPERTIES UNITY_BUILD OFF)
target_link_libraries(holdfast_test_cluster PUBLIC holdfast_rpc holdfast_server PRIVATE holdfast_catch holdfast_warnings)
holdfast_use_precompiled(holdfast_test_cluster test_calls)

holdfast_test(rpc REAL_TIME EXCLUDE cluster.cc PRECOMPILED test_calls LINK holdfast_test_cluster)
add_subdirectory(dns)
add_subdirectory(etcd)
add_subdirectory(http)
