# The messages: api/NAME.proto is included as "rpc/protocols/etcd/api/NAME.pb.h".
set(generated ${PROJECT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})
file(GLOB protos RELATIVE ${PROJECT_SOURCE_DIR} CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/api/*.proto)
set(sources)
set(headers)
set(dependencies)
foreach(proto IN LISTS protos)
  string(REPLACE .proto .pb made ${generated}/${proto})
  list(APPEND sources ${made}.cc)
  list(APPEND headers ${made}.h)
  list(APPEND dependencies ${PROJECT_SOURCE_DIR}/${proto})
endforeach()
add_custom_command(
  OUTPUT ${sources} ${headers}
  COMMAND ${HOLDFAST_PROTOC} -I . --cpp_out=${generated} ${protos}
  DEPENDS ${dependencies}
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
  VERBATIM)
add_library(holdfast_etcd_api STATIC ${sources} ${headers})
set_target_properties(holdfast_etcd_api PROPERTIES UNITY_BUILD OFF) # generated sources share names
target_include_directories(holdfast_etcd_api SYSTEM PUBLIC ${generated})
holdfast_precompiled_header(protobuf)
holdfast_use_precompiled(holdfast_etcd_api protobuf)
target_compile_options(holdfast_etcd_api PRIVATE -w)
target_link_libraries(holdfast_etcd_api PUBLIC holdfast_protobuf)

holdfast_module(rpc_etcd PRECOMPILED calls LINK holdfast_rpc holdfast_etcd_api holdfast_net_http2)
