#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "cli/render/syntax.h"
#include "cli/render/template_data.h"

namespace holdfast::cli {

/// A Mustache template in which every name is known.
class Template {
 public:
  struct Node {
    enum class Kind { kText, kEscaped, kUnescaped, kSection, kInverted, kComment };
    Kind kind = Kind::kText;
    std::string text = {};  ///< of a tag: its name
    std::size_t line = 0;
    std::vector<Node> children = {};

    // Set when the names are checked.
    std::optional<Source> source = {};
    std::vector<Node> operands = {};  ///< the source's: kText for a literal, otherwise kUnescaped
    bool is_json_path = false;
    /// The section uses its own value, or is the inverted section that provides the default for such a
    /// section.
    bool prints_value = false;

    bool is_test() const { return source && source->is_test(); }
    /// The tag as a message quotes it.
    std::string quoted() const;
  };

  /// Also checks the sections that no data would show. Errors: kInvalidArgument, "line 3: ...".
  static client::Result<Template> parse(const std::string& text);

  /// The queries that the template needs, as far as `answers` reveals them: the name of a source can depend
  /// on the answer to another query. The result is complete once `answers` covers it.
  Queries queries(const Answers& answers) const;
  /// It has a {{x}}.
  bool needs_syntax() const { return needs_syntax_; }
  /// Requires: `answers` covers queries(answers).
  /// Errors: kInvalidArgument, as above: a value is missing, or the syntax cannot represent it.
  /// kLimitExceeded: the output or the work to produce it is too large.
  client::Result<std::string> render(const Answers& answers, Syntax syntax, Warnings& warnings) const;

 private:
  class Checker;

  std::vector<Node> nodes_;
  Queries fixed_queries_;
  bool has_computed_queries_ = false;
  bool needs_syntax_ = false;
};

}  // namespace holdfast::cli
