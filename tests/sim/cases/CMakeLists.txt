holdfast_test(sim TIMEOUT 1200 LINK holdfast_sim)

# Under a sanitizer worlds take ten times as long; what it looks for shows in few of them.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  set(seeds 60)
  set(plain_options --seeds 10)
  set(copy_options --seeds 10)
else()
  set(seeds 600)
  set(plain_options --seeds 100 --coverage)
  set(copy_options --seeds 150 --coverage)
endif()
target_compile_definitions(test_sim PRIVATE HOLDFAST_SOURCE_DIR="${CMAKE_SOURCE_DIR}" HOLDFAST_SIM_SEEDS=${seeds})

add_test(NAME "sim: automatic membership keeps its invariants" COMMAND holdfast-sim-membership ${plain_options})
add_test(NAME "sim: a copy never harms its original" COMMAND holdfast-sim-membership --copies ${copy_options})
set_tests_properties("sim: a copy never harms its original" "sim: automatic membership keeps its invariants"
                     PROPERTIES LABELS sim TIMEOUT 1200 PROCESSORS 3)
