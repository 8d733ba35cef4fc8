#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "cli/render/field.h"
#include "holdfast/result.h"

/// Names that select part of a JSON value: ".db.host", "value.servers.0", ".labels.*".
/// Errors: kInvalidArgument, a phrase that follows the tag in a message.
namespace holdfast::cli {

/// A stand-in for checking the names in the path's section.
/// Returns: nullopt if `name` is not a JSON path, or if no scope has a value that it could apply to.
std::optional<Field> sample_of_json_path(const Scopes& scopes, std::string_view name);

/// Requires: sample_of_json_path() accepted `name`. Adds the number of bytes that it parsed to `work`.
/// Returns: a missing field if the path does not exist or leads to null.
client::Result<Field> follow_json_path(const Scopes& scopes, std::string_view name, std::size_t& work);

bool is_json_array(const Field& field);
/// Requires: is_json_array(). Returns: a list in which each element is {{.}}.
client::Result<Field> json_elements(const Field& array);

}  // namespace holdfast::cli
