set(CAPNPC_SRC_PREFIX ${CMAKE_CURRENT_SOURCE_DIR})
set(CAPNPC_OUTPUT_DIR ${CMAKE_CURRENT_BINARY_DIR}/compiled)
file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR} ${PROJECT_BINARY_DIR}/generated/schema)
set(CAPNPC_FLAGS "")
file(GLOB schemas CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.capnp)
capnp_generate_cpp(compiled_sources compiled_headers ${schemas})

# The build uses copies that are replaced only if they differ, so that editing a comment does not recompile the project.
set(schema_sources "")
foreach(compiled ${compiled_sources} ${compiled_headers})
  get_filename_component(name ${compiled} NAME)
  set(copy ${PROJECT_BINARY_DIR}/generated/schema/${name})
  add_custom_command(OUTPUT ${copy} COMMAND ${CMAKE_COMMAND} -E copy_if_different ${compiled} ${copy}
                     DEPENDS ${compiled} VERBATIM)
  list(APPEND schema_sources ${copy})
endforeach()

add_library(holdfast_schema STATIC ${schema_sources} membership.cc)
target_link_libraries(holdfast_schema PRIVATE holdfast_warnings PUBLIC holdfast_base)
target_include_directories(holdfast_schema SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated
                                                         ${PROJECT_BINARY_DIR}/generated/schema)
target_link_libraries(holdfast_schema PUBLIC CapnProto::capnp-rpc CapnProto::capnp)
