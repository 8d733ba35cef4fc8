file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
add_executable(holdfast-sim ${sources})
holdfast_join_sources(holdfast-sim)
target_link_libraries(holdfast-sim PRIVATE holdfast_sim CLI11::CLI11 holdfast_warnings)
target_compile_options(holdfast-sim PRIVATE ${HOLDFAST_UNOPTIMIZED}) # the worlds run in the library
