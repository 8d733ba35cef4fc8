#pragma once

#include <span>

namespace holdfast::rpc::http {

/// The Cap'n Proto compiler's output for the API's schemas: a word-aligned CodeGeneratorRequest message.
/// cmake/EmbedSchemas.cmake generates the definition.
std::span<const unsigned char> compiled_schemas();

}  // namespace holdfast::rpc::http
