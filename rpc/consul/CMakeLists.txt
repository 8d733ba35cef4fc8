holdfast_module(rpc_consul PRECOMPILED calls LINK holdfast_rpc_http)
# The route table of rpc/http names the handler.
target_link_libraries(holdfast_rpc_http PRIVATE holdfast_rpc_consul)
