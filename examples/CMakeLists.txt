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

# A program with its own asio needs the installed archive, in which the library's asio is renamed.
add_executable(coroutine_service coroutine_service/main.cc)
target_include_directories(coroutine_service SYSTEM PRIVATE ${HOLDFAST_ASIO_INCLUDE})
# Debian 12's asio does not detect clang's coroutines.
target_compile_definitions(coroutine_service PRIVATE ASIO_HAS_CO_AWAIT ASIO_HAS_STD_COROUTINE)
target_compile_options(coroutine_service PRIVATE ${HOLDFAST_UNOPTIMIZED})
target_link_libraries(coroutine_service PRIVATE holdfast::client holdfast_warnings)
