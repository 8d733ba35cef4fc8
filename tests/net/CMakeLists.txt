holdfast_test(net REAL_TIME PRECOMPILED test_network LINK holdfast_net holdfast_schema)
