#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace holdfast::rpc::consul {

using Json = nlohmann::json;

/// Parses a duration as Go writes it: "10s", "1m30s", "1.5h", "100ms". Returns: none if it is invalid or
/// negative.
std::optional<std::chrono::nanoseconds> parse_go_duration(std::string_view text);

/// The fields of a JSON object in a request. Names match in any letter case, and with or without underscores.
/// A field that is null counts as missing, and unknown fields are ignored. A missing or invalid field yields
/// the default, and the first problem is recorded in `problem`.
class Fields {
 public:
  /// Both arguments outlive this object. `object` may be null.
  Fields(const Json& object, std::string& problem);

  bool has(std::string_view name) const { return find(name) != nullptr; }
  /// Whether the field has a value other than "", [], {} and false.
  bool is_set(std::string_view name) const;
  /// Whether every field, known or not, is unset or zero. Clients send such an object for "none".
  bool is_empty() const;
  std::string text(std::string_view name) const;
  bool boolean(std::string_view name) const;
  std::uint64_t number(std::string_view name, std::uint64_t most = std::numeric_limits<std::uint64_t>::max(),
                       std::uint64_t if_missing = 0) const;
  /// A JSON number is in nanoseconds. Returns: none if the field is missing or "".
  std::optional<std::chrono::nanoseconds> duration(std::string_view name) const;
  std::vector<std::string> texts(std::string_view name) const;
  std::map<std::string, std::string> pairs(std::string_view name) const;
  Fields object(std::string_view name) const;
  std::vector<Fields> objects(std::string_view name) const;
  /// The fields of an object whose names are data, such as tags or HTTP headers.
  std::vector<std::pair<std::string, const Json*>> entries(std::string_view name) const;
  /// Another object of the same request.
  Fields nested(const Json& object) const { return {object, *problem_}; }
  /// Returns: null if the field is missing.
  const Json* find(std::string_view name) const;

  /// Records a problem, unless there already is one.
  void reject(std::string problem) const;

 private:
  /// Returns: null if the field is missing, or is not of the type.
  const Json* find(std::string_view name, Json::value_t type, std::string_view expected) const;

  const Json* object_;
  std::string* problem_;
};

}  // namespace holdfast::rpc::consul
