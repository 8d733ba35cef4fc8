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
    std::optional<Source> source = {};
    std::vector<Node> children = {};
  };

  /// Checks the sections that no data would show, too. Errors: kInvalidArgument, "line 3: ...".
  static client::Result<Template> parse(const std::string& text);

  const std::vector<Source>& sources() const { return sources_; }
  /// It has a {{x}}.
  bool needs_syntax() const { return needs_syntax_; }
  /// Requires: `answers` has the services of sources().
  /// Errors: kInvalidArgument, as above: a value is missing, or the syntax cannot hold it.
  /// kLimitExceeded: the output or the work to produce it is too large.
  client::Result<std::string> render(const Answers& answers, Syntax syntax) const;

 private:
  client::Result<void> check(std::vector<Node>& nodes, std::vector<const Scope*>& scopes);

  std::vector<Node> nodes_;
  std::vector<Source> sources_;
  bool needs_syntax_ = false;
};

}  // namespace holdfast::cli
