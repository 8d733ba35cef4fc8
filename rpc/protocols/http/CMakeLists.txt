holdfast_module(rpc_http PRECOMPILED calls LINK holdfast_rpc_etcd nlohmann_json::nlohmann_json CapnProto::kj-http holdfast_prometheus)
target_link_libraries(holdfast_rpc_http PRIVATE holdfast_simdjson holdfast_compiled_schemas)

# openapi.json is built from the schemas' comments, which the generated C++ code does not contain.
set(schemas ${PROJECT_SOURCE_DIR}/schema/api.capnp ${PROJECT_SOURCE_DIR}/schema/streams.capnp)
set(script ${PROJECT_SOURCE_DIR}/cmake/EmbedSchemas.cmake)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/compiled_schemas.cc)
add_custom_command(OUTPUT ${embedded}
                   COMMAND ${CMAKE_COMMAND} -DCAPNP=${CAPNP_EXECUTABLE} -DIMPORTS=${CAPNP_INCLUDE_DIRECTORY}
                           "-DSCHEMAS=${schemas}" -DOUTPUT=${embedded} -P ${script}
                   WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/schema
                   DEPENDS ${schemas} ${script} VERBATIM)
# A generated source of holdfast_rpc_http itself would wait until all its libraries were archived, and so would every
# module that uses it.
add_library(holdfast_compiled_schemas STATIC ${embedded})
set_target_properties(holdfast_compiled_schemas PROPERTIES UNITY_BUILD OFF)
target_include_directories(holdfast_compiled_schemas PRIVATE ${PROJECT_SOURCE_DIR})
