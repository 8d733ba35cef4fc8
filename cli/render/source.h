#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "holdfast/types.h"

namespace holdfast::cli {

/// A tag that starts with a keyword: "service web tag=blue", "key* \"limits/\" name", "eq zone \"eu\"".
struct Source {
  enum class Kind { kService, kServices, kKey, kPrefix, kEnvironment, kEquals, kBoolean };
  struct Operand {
    std::string text = {};  ///< a literal, or the text of a tag
    bool is_literal = false;
  };

  Kind kind = Kind::kService;
  std::string name = {};
  /// The values that a test examines. For the other kinds, the parts of a name that is computed while
  /// rendering.
  std::vector<Operand> operands = {};
  client::ResolveOptions filter = {};
  std::set<std::string> health = {};  ///< the states to select; empty selects the routable instances
  bool needs_endpoint = false;        ///< the section prints {{endpoint}}

  bool is_test() const { return kind == Kind::kEquals || kind == Kind::kBoolean; }
};

/// Returns: nullopt if the tag has no keyword. Errors: kInvalidArgument, a phrase that follows the tag.
client::Result<std::optional<Source>> parse_source(std::string_view tag);

/// The tag with one space between its words and none just inside parentheses. Quoted text is unchanged.
std::string normalized_tag(std::string_view tag);

}  // namespace holdfast::cli
