# Each folder is one program that uses nothing but the SDK's public headers.
if(NOT TARGET holdfast_client)
  return()
endif()
add_compile_options($<$<CONFIG:Release>:-Og>) # CLI11 takes twice as long to compile with -O2
foreach(example log_agent worker_queue microservice http_caller)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${example}/*.cc)
  add_executable(${example} ${sources})
  target_include_directories(${example} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${example} PRIVATE holdfast_client CLI11::CLI11 nlohmann_json::nlohmann_json
                                           holdfast_warnings)
endforeach()
add_executable(orders orders/orders.cc)
target_link_libraries(orders PRIVATE holdfast_client holdfast_warnings)
