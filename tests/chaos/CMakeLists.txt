# Real processes under faults, and what judges them. A library, so that the tests and the program share it.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
add_library(holdfast_chaos STATIC ${sources} ../rpc/etcd/grpc_client.cc)
# These have their own meaning for Kind, Answer or Error.
set_source_files_properties(member_changes.cc register_model.cc workload.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
holdfast_join_sources(holdfast_chaos)
holdfast_use_precompiled(holdfast_chaos network)
target_compile_options(holdfast_chaos PRIVATE $<$<CONFIG:Release>:-O1>)
target_include_directories(holdfast_chaos PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(holdfast_chaos PUBLIC holdfast_base holdfast_client nlohmann_json::nlohmann_json
                                     PRIVATE holdfast_cli holdfast_etcd_api holdfast_net holdfast_nghttp2
                                             holdfast_schema holdfast_warnings)
add_executable(holdfast-chaos main.cc)
target_link_libraries(holdfast-chaos PRIVATE holdfast_chaos CLI11::CLI11 holdfast_warnings)
holdfast_use_precompiled(holdfast-chaos program)
add_subdirectory(cases)

# One run of a fixed seed; more is a command, see docs/internals/testing.md.
add_test(NAME "chaos: real servers under faults" COMMAND holdfast-chaos --seconds 16 --seed 7 --quiet)
# One deck: a member more, one fewer, one in the place of another, each struck meanwhile as the seed says. Over
# TLS, as all seeds that are divisible by 3.
add_test(NAME "chaos: members come and go under load"
         COMMAND holdfast-chaos --seconds 14 --seed 3 --quiet --faults add_member,remove_member,replace_member)
# ctest ignores the exit status of a test with PASS_REGULAR_EXPRESSION, so the status becomes part of the output.
set(chaos_with_status sh -c [["$0" "$@" && echo status=0 || echo status=$?]] $<TARGET_FILE:holdfast-chaos>)
# Passes only if holds of every kind were recorded.
add_test(NAME "chaos: every lock mode under faults"
         COMMAND ${chaos_with_status} --seconds 11 --seed 5 --quiet --faults pause_holder,kill_leader,isolate_leader)
set_tests_properties("chaos: every lock mode under faults"
                     PROPERTIES LABELS chaos TIMEOUT 180 RUN_SERIAL ON PASS_REGULAR_EXPRESSION
                                "candidate:.*downgraded:.*exclusive:.*minimum_hold:.*multi_lock:.*overtaking:.*permit:.*shared:.*verdict=good.*status=0\n")
# Readers that may be told what is old: were it not found, the runs above would show nothing.
add_test(NAME "chaos: stale reads are found"
         COMMAND ${chaos_with_status} --seconds 3 --seed 1 --quiet --faults leader_mute,isolate_leader --stale-reads
                 --forget)
set_tests_properties("chaos: stale reads are found"
                     PROPERTIES LABELS chaos TIMEOUT 180 RUN_SERIAL ON PASS_REGULAR_EXPRESSION
                                "breach: (linearizability|revisions in real time).*status=1\n")
set_tests_properties("chaos: real servers under faults" "chaos: members come and go under load"
                     PROPERTIES LABELS chaos TIMEOUT 180 RUN_SERIAL ON)
