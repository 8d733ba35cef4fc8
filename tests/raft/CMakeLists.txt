holdfast_test(raft PRECOMPILED standard LINK holdfast_raft)
# The random walk spends most of its time in the test's own checks.
target_compile_options(test_raft PRIVATE $<$<CONFIG:Release>:-Og>)
