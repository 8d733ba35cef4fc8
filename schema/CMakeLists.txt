set(CAPNPC_SRC_PREFIX ${CMAKE_CURRENT_SOURCE_DIR})
set(CAPNPC_OUTPUT_DIR ${PROJECT_BINARY_DIR}/generated/schema)
file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR})
set(CAPNPC_FLAGS "")
file(GLOB schemas CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.capnp)
capnp_generate_cpp(schema_sources schema_headers ${schemas})

add_library(holdfast_schema STATIC ${schema_sources} membership.cc)
target_link_libraries(holdfast_schema PRIVATE holdfast_warnings PUBLIC holdfast_base)
target_include_directories(holdfast_schema SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated
                                                         ${PROJECT_BINARY_DIR}/generated/schema)
target_link_libraries(holdfast_schema PUBLIC CapnProto::capnp-rpc CapnProto::capnp)
