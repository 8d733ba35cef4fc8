# gRPC calls without the gRPC library: also for tests.
add_library(holdfast_etcd_channel STATIC etcd/channel.cc)
target_include_directories(holdfast_etcd_channel PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(holdfast_etcd_channel PUBLIC holdfast_base holdfast_etcd_api holdfast_nghttp2 PRIVATE holdfast_warnings)

add_executable(holdfast-load-etcd etcd/main.cc)
target_link_libraries(holdfast-load-etcd PRIVATE holdfast_allocator holdfast_bench holdfast_etcd_channel holdfast_warnings)
