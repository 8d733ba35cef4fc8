# The simulation of automatic membership. main.cc is compiled separately, because CLI11 is slow to compile.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
# The pure parts of peer/, with their seeded bugs.
set(handshake address_book.cc copies.cc handshake.cc)
list(TRANSFORM handshake PREPEND ${CMAKE_SOURCE_DIR}/peer/)
add_library(holdfast_sim_membership STATIC ${sources} ${handshake})
holdfast_join_sources(holdfast_sim_membership)
holdfast_use_precompiled(holdfast_sim_membership standard)
target_compile_options(holdfast_sim_membership PRIVATE $<$<CONFIG:Release>:-O1>)
target_link_libraries(holdfast_sim_membership PUBLIC holdfast_sim PRIVATE holdfast_warnings)

add_executable(holdfast-sim-membership main.cc)
target_link_libraries(holdfast-sim-membership PRIVATE holdfast_sim_membership CLI11::CLI11 holdfast_warnings)
target_compile_options(holdfast-sim-membership PRIVATE ${HOLDFAST_UNOPTIMIZED})
add_dependencies(test_sim holdfast-sim-membership)

add_test(NAME "sim: automatic membership keeps its invariants" COMMAND holdfast-sim-membership --seeds 100 --coverage)
add_test(NAME "sim: every seeded bug of automatic membership is found" COMMAND holdfast-sim-membership --seeded-bugs)
add_test(NAME "sim: a copy never harms its original" COMMAND holdfast-sim-membership --copies --seeds 150 --coverage)
set_tests_properties("sim: a copy never harms its original"
                     "sim: automatic membership keeps its invariants"
                     "sim: every seeded bug of automatic membership is found" PROPERTIES LABELS sim TIMEOUT 1200)
