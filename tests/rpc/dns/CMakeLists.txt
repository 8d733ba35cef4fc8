holdfast_test(rpc_dns PRECOMPILED test_calls LINK holdfast_rpc_dns)
