#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "holdfast/types.h"

/// The names that a template can use, and their values: docs/RENDER.md.
namespace holdfast::cli {

/// What a tag asks the cluster for: "service web tag=blue", "key app/color", "keys app/".
struct Source {
  enum class Kind { kService, kKey, kPrefix };
  Kind kind = Kind::kService;
  std::string name = {};
  client::ResolveOptions filter = {};
};

/// Returns: nullopt if the tag names no source. Errors: kInvalidArgument, the end of a sentence.
client::Result<std::optional<Source>> parse_source(std::string_view tag);

/// What the sources have answered.
struct Answers {
  std::map<std::string, std::vector<client::Instance>> services = {};
  std::map<std::string, std::string> keys = {};  ///< all of one revision
};

struct Field;
/// The names within one turn of a section.
using Scope = std::vector<Field>;

struct Field {
  enum class Kind { kMissing, kText, kNumber, kList };
  std::string name = {};
  Kind kind = Kind::kMissing;
  std::string text = {};
  std::vector<Scope> items = {};

  /// Whether a section is shown: not for what is missing, empty, the number 0 or false.
  bool is_set() const;
};

/// Stands for a key, tag, port or metadata entry that does not exist.
const Field& missing_field();

Field value_of(const Source& source, const Answers& answers);
/// With one item in each list, and so with every name that can stand in its section.
Field sample_of(const Source& source);
/// Also "meta.NAME", "ports.NAME" and "tags.NAME". Returns: null if the scope has no such name.
const Field* find_field(const Scope& scope, std::string_view name);

}  // namespace holdfast::cli
