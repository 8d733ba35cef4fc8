holdfast_module(rpc_http PRECOMPILED calls LINK holdfast_rpc_etcd nlohmann_json::nlohmann_json CapnProto::kj-http holdfast_prometheus
                holdfast_simdjson)

# openapi.json is built from the schemas' comments, which the generated C++ code does not contain.
set(schemas ${PROJECT_SOURCE_DIR}/schema/api.capnp ${PROJECT_SOURCE_DIR}/schema/streams.capnp)
set(script ${PROJECT_SOURCE_DIR}/cmake/EmbedSchemas.cmake)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/compiled_schemas.cc)
add_custom_command(OUTPUT ${embedded}
                   COMMAND ${CMAKE_COMMAND} -DCAPNP=${CAPNP_EXECUTABLE} -DIMPORTS=${CAPNP_INCLUDE_DIRECTORY}
                           "-DSCHEMAS=${schemas}" -DOUTPUT=${embedded} -P ${script}
                   WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/schema
                   DEPENDS ${schemas} ${script} VERBATIM)
target_sources(holdfast_rpc_http PRIVATE ${embedded})
set_source_files_properties(${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
