holdfast_test(sim TIMEOUT 1200 LINK holdfast_sim)
target_compile_definitions(test_sim PRIVATE HOLDFAST_SOURCE_DIR="${CMAKE_SOURCE_DIR}"
                                            HOLDFAST_SIM_PROGRAM="$<TARGET_FILE:holdfast-sim>"
                                            HOLDFASTD_PROGRAM="$<TARGET_FILE:holdfastd>"
                                            HOLDFAST_PROGRAM="$<TARGET_FILE:holdfast>")
# Under a sanitizer worlds take ten times as long; what it looks for shows in few of them.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  target_compile_definitions(test_sim PRIVATE HOLDFAST_SIM_SEEDS=60)
else()
  target_compile_definitions(test_sim PRIVATE HOLDFAST_SIM_SEEDS=600)
endif()
add_test(NAME "seeded_bugs: the simulator finds each" COMMAND test_sim "every seeded bug is found")
set_tests_properties("seeded_bugs: the simulator finds each" PROPERTIES LABELS seeded_bugs TIMEOUT 1200 PROCESSORS 3)
add_dependencies(test_sim holdfast-sim holdfastd holdfast)
