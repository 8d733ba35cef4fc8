holdfast_module(rpc_dns PRECOMPILED calls LINK holdfast_rpc holdfast_ldns)
