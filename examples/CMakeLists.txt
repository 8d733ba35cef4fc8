# Each folder is one program that uses nothing but the SDK's public headers.
if(NOT TARGET holdfast_client)
  return()
endif()
foreach(example log_agent worker_queue microservice http_caller orders)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${example}/*.cc)
  add_executable(${example} ${sources})
  holdfast_use_precompiled(${example} program)
  target_link_libraries(${example} PRIVATE holdfast_client CLI11::CLI11 nlohmann_json::nlohmann_json
                                           holdfast_warnings)
endforeach()
