holdfast_test(chaos ALONE PRECOMPILED test_network LINK holdfast_chaos holdfast_net holdfast_schema)
add_dependencies(test_chaos holdfastd)
target_compile_definitions(test_chaos PRIVATE HOLDFASTD="$<TARGET_FILE:holdfastd>")
