holdfast_test(rpc REAL_TIME LINK holdfast_rpc holdfast_server)
add_subdirectory(dns)
add_subdirectory(etcd)
add_subdirectory(http)
