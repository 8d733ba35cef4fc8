#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

#include "base/result.h"

namespace holdfast::rpc::http {

/// Parses a request. Its depth and the number of its values are bounded: a value takes many times the memory
/// of its text. Errors: kInvalidArgument, "parse error at line 1, column 4: ..", "nested too deeply".
Result<nlohmann::json> parse_json(std::string_view text);

/// Checks only the limits of parse_json(), without allocating. The text need not be valid JSON.
Result<void> check_json_limits(std::string_view text);

}  // namespace holdfast::rpc::http
