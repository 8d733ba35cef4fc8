holdfast_test(peer REAL_TIME PRECOMPILED test_network LINK holdfast_peer)
