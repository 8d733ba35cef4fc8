holdfast_module(bench PRECOMPILED network EXCLUDE main.cc LINK holdfast_base holdfast_schema holdfast_net holdfast_client
                CLI11::CLI11 nlohmann_json::nlohmann_json)
add_executable(holdfast-bench main.cc)
target_link_libraries(holdfast-bench PRIVATE holdfast_allocator holdfast_bench holdfast_warnings)
install(TARGETS holdfast-bench RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT tools)

add_subdirectory(compare)
