#pragma once

#include <string_view>

#include "cli/keys/file_format.h"
#include "holdfast/result.h"

namespace holdfast::cli {

/// Reads the syntax of java.util.Properties.load() with Spring Boot's document separators, but rejects a name
/// that occurs twice in one document.
/// `text`: as decode_text() returns it. Errors: as parse_json_file.
client::Result<FileDocuments> parse_properties(std::string_view text);

}  // namespace holdfast::cli
