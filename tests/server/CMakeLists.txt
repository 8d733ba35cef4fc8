holdfast_test(server REAL_TIME PRECOMPILED test_calls SOURCES ../chaos/process.cc LINK holdfast_server holdfast_allocator)
add_dependencies(test_server holdfastd)
target_compile_definitions(test_server PRIVATE HOLDFASTD="$<TARGET_FILE:holdfastd>"
                                               START_TABLE="${CMAKE_CURRENT_SOURCE_DIR}/start_table.txt")
