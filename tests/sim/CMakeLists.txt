file(GLOB worlds CONFIGURE_DEPENDS *.cc auth/*.cc catalog/*.cc clients/*.cc rules/*.cc)
list(APPEND worlds ../storage/fault_vfs.cc ../storage/faulty_disk.cc ../storage/faulty_files.cc)
file(GLOB membership CONFIGURE_DEPENDS membership/*.cc)
list(FILTER membership EXCLUDE REGEX "/main\\.cc$")
foreach(pure advice backup_rules identity planner planner_recovery)
  list(APPEND membership ${PROJECT_SOURCE_DIR}/server/start/${pure}.cc)
endforeach()
file(GLOB program CONFIGURE_DEPENDS program/*.cc)

# holdfast_simulator(SUFFIX LIBRARY...): the simulators of the product code in the given libraries.
function(holdfast_simulator suffix)
  # An object library, because the linker would not take overrides.cc from an archive.
  add_library(holdfast_sim${suffix} OBJECT EXCLUDE_FROM_ALL ${worlds} ${membership})
  holdfast_join_sources(holdfast_sim${suffix})
  holdfast_use_precompiled(holdfast_sim${suffix} standard)
  # Compiling the simulator takes longer than running its tests.
  target_compile_options(holdfast_sim${suffix} PRIVATE $<$<CONFIG:Release>:-O1>)
  target_link_libraries(holdfast_sim${suffix} PUBLIC ${ARGN} PRIVATE holdfast_warnings)

  add_executable(holdfast-sim${suffix} ${program})
  add_executable(holdfast-sim-membership${suffix} membership/main.cc)
  foreach(target holdfast-sim${suffix} holdfast-sim-membership${suffix})
    holdfast_join_sources(${target})
    target_link_libraries(${target} PRIVATE holdfast_sim${suffix} CLI11::CLI11 holdfast_warnings)
    target_compile_options(${target} PRIVATE ${HOLDFAST_UNOPTIMIZED}) # the worlds run in the library
  endforeach()
endfunction()

holdfast_simulator("" holdfast_client holdfast_peer holdfast_rpc holdfast_storage)
add_subdirectory(cases)

# A second copy of the simulated code, which contains the seeded bugs.
set(top ${PROJECT_SOURCE_DIR})
set(modules base lease lock registry config auth state raft node storage client/cpp/session
            rpc/accounts rpc/auth rpc/catalog rpc/methods rpc/reads rpc/stages)
list(TRANSFORM modules REPLACE ".+" "${top}/\\0/*.cc")
file(GLOB_RECURSE copied CONFIGURE_DEPENDS ${modules})
file(GLOB calls CONFIGURE_DEPENDS ${top}/rpc/*.cc)
set(handshake ${top}/peer/address_book.cc ${top}/peer/copies.cc ${top}/peer/handshake.cc)
add_library(holdfast_seeded STATIC ${copied} ${calls} ${handshake} ${top}/rpc/events/cluster_monitor.cc
                                   ${top}/rpc/probes/probe_outcome.cc ${top}/tls/sha256.cc)
holdfast_split_unit(holdfast_seeded)
holdfast_use_precompiled(holdfast_seeded standard)
target_compile_definitions(holdfast_seeded PUBLIC HOLDFAST_SEEDED_BUGS PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")
target_compile_options(holdfast_seeded PRIVATE $<$<CONFIG:Release>:-O1>)
target_include_directories(holdfast_seeded PUBLIC ${top})
target_link_libraries(holdfast_seeded PUBLIC holdfast_schema SQLite3::SQLite3 Threads::Threads
                      PRIVATE OpenSSL::Crypto holdfast_utf8 holdfast_warnings)
holdfast_simulator(-seeded holdfast_seeded)

add_executable(test_seeded_bugs cases/seeded_bugs_test.cc)
holdfast_use_precompiled(test_seeded_bugs test)
target_link_libraries(test_seeded_bugs PRIVATE holdfast_sim-seeded holdfast_catch holdfast_warnings)
target_compile_definitions(test_seeded_bugs PRIVATE HOLDFAST_SOURCE_DIR="${top}"
                                                    HOLDFAST_SIM_PROGRAM="$<TARGET_FILE:holdfast-sim-seeded>"
                                                    HOLDFASTD_PROGRAM="$<TARGET_FILE:holdfastd>"
                                                    HOLDFAST_PROGRAM="$<TARGET_FILE:holdfast>")
set_target_properties(holdfast_seeded holdfast-sim-seeded holdfast-sim-membership-seeded test_seeded_bugs
                      PROPERTIES EXCLUDE_FROM_ALL ON)
add_test(NAME "seeded_bugs: the simulator finds each" COMMAND test_seeded_bugs)
add_test(NAME "seeded_bugs: the simulator of automatic membership finds each" COMMAND holdfast-sim-membership-seeded --seeded-bugs)
set_tests_properties("seeded_bugs: the simulator finds each" "seeded_bugs: the simulator of automatic membership finds each"
                     PROPERTIES LABELS seeded_bugs TIMEOUT 1200 PROCESSORS 3)
