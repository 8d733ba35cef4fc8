# Inside a joined unit, it sees both holdfast::Errc and client::Errc.
set_source_files_properties(fence_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set_source_files_properties(routing_cases_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
                            COMPILE_DEFINITIONS HOLDFAST_ROUTING_CASES="${PROJECT_SOURCE_DIR}/tests/sdk/routing_cases.json")
holdfast_test(client REAL_TIME PRECOMPILED test_network LINK holdfast_client nlohmann_json::nlohmann_json)
# See manual_clock.cc. The first symbol is std::chrono::steady_clock::now().
foreach(symbol _ZNSt6chrono3_V212steady_clock3nowEv timerfd_create timerfd_settime epoll_ctl epoll_wait syscall)
  target_link_options(test_client PRIVATE LINKER:--wrap=${symbol})
endforeach()
add_subdirectory(guest)
