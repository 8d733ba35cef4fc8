#pragma once

#include <string_view>
#include <vector>

#include "cli/render/template.h"
#include "holdfast/result.h"

namespace holdfast::cli {

/// Parses Mustache syntax in linear time. Names are not checked, and no node has a source yet.
/// Errors: kInvalidArgument, "line 3: ...", for a syntax error, too many tags or too deeply nested sections.
client::Result<std::vector<Template::Node>> parse_mustache(std::string_view text);

}  // namespace holdfast::cli
