holdfast_test(rpc_dns LINK holdfast_rpc_dns)
