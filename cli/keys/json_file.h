#pragma once

#include <string>
#include <string_view>

#include "cli/keys/file_format.h"
#include "holdfast/result.h"

namespace holdfast::cli {

/// {"prefix", "revision", "cluster_id", "entries": [{"key", "value"}, ..]}, an entry a line. What is not
/// UTF-8 is in fields whose names end with "_base64". An entry with flags also has "flags", as a decimal
/// string, because tools that read numbers as doubles would round them. Requires: keys.prefix.
std::string to_json_file(const KeySet& keys);

enum class JsonContent {
  kExport,    ///< an object with the field "entries" or "prefix", even if the text is invalid after that name
  kDocument,  ///< any other valid object
  kOther,
};
JsonContent classify_json(std::string_view text);

/// Reads an export, or what `holdfast -o json get` prints. `text`: as decode_text() returns it.
/// Errors, as of all formats: kInvalidArgument, the end of a sentence that begins with the file.
client::Result<KeySet> parse_json_file(std::string_view text);

}  // namespace holdfast::cli
