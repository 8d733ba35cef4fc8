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
target_compile_definitions(coroutine_service PRIVATE ASIO_HAS_CO_AWAIT ASIO_HAS_STD_COROUTINE) # not detected with Clang 14
# Clang 14 cannot compile coroutines with the sanitizer for function types.
target_compile_options(coroutine_service PRIVATE ${HOLDFAST_UNOPTIMIZED} $<$<CXX_COMPILER_ID:Clang>:-fno-sanitize=function>)
target_link_libraries(coroutine_service PRIVATE holdfast::client holdfast_warnings)
