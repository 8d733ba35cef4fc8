# The production code under the simulated world, compiled a second time: with the hooks for its seeded_bugs, and with an
# INVARIANT that ends the run and not the process. Nothing else may link it.
set(simulated)
foreach(module base lease lock registry config auth state raft node storage client/session)
  file(GLOB_RECURSE module_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${module}/*.cc)
  list(APPEND simulated ${module_sources})
endforeach()
# What is behind the clients' protocol.
file(GLOB calls CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/rpc/*.cc ${CMAKE_SOURCE_DIR}/rpc/reads/*.cc ${CMAKE_SOURCE_DIR}/rpc/auth/*.cc
     ${CMAKE_SOURCE_DIR}/rpc/accounts/*.cc ${CMAKE_SOURCE_DIR}/rpc/catalog/*.cc ${CMAKE_SOURCE_DIR}/rpc/methods/*.cc
     ${CMAKE_SOURCE_DIR}/rpc/stages/*.cc)
list(APPEND simulated ${calls} ${CMAKE_SOURCE_DIR}/rpc/events/cluster_monitor.cc ${CMAKE_SOURCE_DIR}/rpc/probes/probe_outcome.cc
     ${CMAKE_SOURCE_DIR}/tls/sha256.cc)
list(REMOVE_ITEM simulated ${CMAKE_SOURCE_DIR}/base/check.cc)
# The disk under the crash tests of storage/.
set(faulty_disk fault_vfs.cc faulty_disk.cc faulty_files.cc)
list(TRANSFORM faulty_disk PREPEND ${CMAKE_SOURCE_DIR}/tests/storage/)
add_library(holdfast_simulated STATIC ${simulated} ${faulty_disk} broken_invariant.cc)
holdfast_split_unit(holdfast_simulated)
holdfast_use_precompiled(holdfast_simulated standard)
target_compile_definitions(holdfast_simulated PUBLIC HOLDFAST_SIMULATION PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")
# Compiling the simulator takes several times as long as running its tests.
target_compile_options(holdfast_simulated PRIVATE $<$<CONFIG:Release>:-O1>)
target_include_directories(holdfast_simulated PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(holdfast_simulated PUBLIC holdfast_schema tl::expected SQLite::SQLite3 Threads::Threads
                      PRIVATE OpenSSL::Crypto holdfast_warnings)

# The simulator is a library, so that more than one program can run worlds.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc ${CMAKE_CURRENT_SOURCE_DIR}/auth/*.cc
     ${CMAKE_CURRENT_SOURCE_DIR}/catalog/*.cc ${CMAKE_CURRENT_SOURCE_DIR}/clients/*.cc ${CMAKE_CURRENT_SOURCE_DIR}/rules/*.cc)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/broken_invariant.cc)
add_library(holdfast_sim STATIC ${sources})
holdfast_join_sources(holdfast_sim)
holdfast_use_precompiled(holdfast_sim standard)
target_compile_options(holdfast_sim PRIVATE $<$<CONFIG:Release>:-O1>)
target_link_libraries(holdfast_sim PUBLIC holdfast_simulated PRIVATE holdfast_warnings)

add_subdirectory(program)
add_subdirectory(cases)
add_subdirectory(membership)
