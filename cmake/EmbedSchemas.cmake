# Writes a C++ file that defines compiled_schemas() of rpc/protocols/http/openapi/compiled_schemas.h. Run it in the schemas' folder:
#   cmake -DCAPNP=capnp -DIMPORTS=/usr/include -DSCHEMAS="a.capnp;b.capnp" -DOUTPUT=file.cc -P EmbedSchemas.cmake
# The source prefix keeps the path of the source tree out of the program.
execute_process(COMMAND ${CAPNP} compile -o- -I${IMPORTS} --src-prefix=${CMAKE_CURRENT_SOURCE_DIR} ${SCHEMAS}
                OUTPUT_FILE ${OUTPUT}.bin COMMAND_ERROR_IS_FATAL ANY)
file(READ ${OUTPUT}.bin bytes HEX)
file(REMOVE ${OUTPUT}.bin)
string(REPEAT "." 64 line)
string(REGEX REPLACE "${line}" "\\0\n" bytes "${bytes}")
string(REGEX REPLACE "[0-9a-f][0-9a-f]" "0x\\0," bytes "${bytes}")
file(WRITE ${OUTPUT} "#include \"rpc/protocols/http/openapi/compiled_schemas.h\"

std::span<const unsigned char> holdfast::rpc::http::compiled_schemas() {
  alignas(8) static constexpr unsigned char kBytes[] = {
${bytes}};
  return kBytes;
}
")
