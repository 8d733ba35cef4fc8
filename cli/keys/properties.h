#pragma once

#include <string_view>

#include "cli/keys/file_format.h"
#include "holdfast/result.h"

namespace holdfast::cli {

/// Reads the syntax of java.util.Properties.load(), but rejects a duplicate name.
/// `text`: as decode_text() returns it. Errors: as parse_json_file.
client::Result<KeySet> parse_properties(std::string_view text);

}  // namespace holdfast::cli
