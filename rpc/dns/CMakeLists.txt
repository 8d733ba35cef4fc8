holdfast_module(rpc_dns LINK holdfast_rpc holdfast_ldns)
