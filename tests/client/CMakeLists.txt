# Inside a joined unit, it sees both holdfast::Errc and client::Errc.
set_source_files_properties(fence_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
holdfast_test(client REAL_TIME PRECOMPILED test_network LINK holdfast_client)
add_subdirectory(guest)
