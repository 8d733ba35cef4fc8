#include "cli/render/mustache.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/text.h"
#include "cli/input_file.h"
#include "cli/output.h"
#include "cli/render/source.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kMaxSectionDepth = 32;
constexpr std::size_t kMaxTemplateTags = 100'000;
constexpr std::size_t kMaxTagBytes = 2 * limits::kMaxKeyBytes;
// Searching for a delimiter costs the length of the text times the length of the delimiter.
constexpr std::size_t kMaxDelimiterBytes = 32;

class MustacheParser {
 public:
  using Node = Template::Node;

  explicit MustacheParser(std::string_view text) : rest_(text) {}

  client::Result<std::vector<Node>> parse() {
    while (true) {
      const std::string_view text = take(rest_.find(opener_));
      if (!text.empty()) open_.back().children.push_back({Node::Kind::kText, std::string(text)});
      if (rest_.empty()) break;
      if (auto read = read_tag(); !read) return tl::unexpected(read.error());
    }
    if (open_.size() > 1) return unclosed_section();
    return std::move(open_.back().children);
  }

 private:
  client::Result<void> read_tag() {
    tag_line_ = line_;
    if (++tags_ > kMaxTemplateTags) {
      return wrong("the template has more than " + std::to_string(kMaxTemplateTags) +
                   " tags; use a section for repeated text");
    }
    const bool is_triple = opener_ == "{{" && closer_ == "}}" && rest_.starts_with("{{{");
    const std::string_view closer = is_triple ? "}}}" : closer_;
    take(opener_.size() + (is_triple ? 1 : 0));
    const std::string_view tag = trimmed(take(rest_.find(closer)));
    if (take(closer.size()).empty()) return wrong("Unclosed tag");
    if (tag.size() > kMaxTagBytes && (is_triple || !tag.starts_with('!'))) {
      return wrong("a tag is larger than " + size_text(kMaxTagBytes) + "; check that the tag is closed");
    }
    if (is_triple) return add(Node::Kind::kUnescaped, tag);
    if (tag.empty()) return add(Node::Kind::kEscaped, tag);
    const std::string_view name = trimmed(tag.substr(1));
    switch (tag.front()) {
      case '#':
        return open_section(Node::Kind::kSection, name);
      case '^':
        return open_section(Node::Kind::kInverted, name);
      case '/':
        return close_section(name);
      case '&':
        return add(Node::Kind::kUnescaped, name);
      case '!':
        return add(Node::Kind::kComment, "");
      case '=':
        return set_delimiters(name);
      case '>':
        return wrong("a template cannot include another template (partials are not supported)");
      default:
        return add(Node::Kind::kEscaped, tag);
    }
  }

  client::Result<void> add(Node::Kind kind, std::string_view text) {
    open_.back().children.push_back({kind, std::string(text), tag_line_});
    return {};
  }

  client::Result<void> open_section(Node::Kind kind, std::string_view name) {
    if (open_.size() > kMaxSectionDepth) {
      return wrong("sections are nested more than " + std::to_string(kMaxSectionDepth) +
                   " levels deep; check that each section is closed");
    }
    open_.push_back({kind, std::string(name), tag_line_});
    return {};
  }

  client::Result<void> close_section(std::string_view name) {
    if (open_.size() == 1) return wrong("Unopened section \"" + abbreviated(name) + "\"");
    if (normalized_tag(open_.back().text) != normalized_tag(name)) return unclosed_section();
    Node section = std::move(open_.back());
    open_.pop_back();
    open_.back().children.push_back(std::move(section));
    return {};
  }

  /// `text` follows the first equals sign of {{=<% %>=}}.
  client::Result<void> set_delimiters(std::string_view text) {
    const std::string_view both = text.ends_with('=') ? trimmed(text.substr(0, text.size() - 1)) : "";
    opener_ = both.substr(0, both.find(' '));
    closer_ = trimmed(both.substr(opener_.size()));
    for (const std::string_view delimiter : {opener_, closer_}) {
      if (delimiter.empty() || delimiter.size() > kMaxDelimiterBytes ||
          delimiter.find_first_of("= \t\n") != std::string_view::npos) {
        return wrong("Invalid set delimiter tag: write two delimiters of at most " +
                     std::to_string(kMaxDelimiterBytes) + " bytes, as in {{=<% %>=}}");
      }
    }
    return add(Node::Kind::kComment, "");
  }

  std::string_view take(std::size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    line_ += static_cast<std::size_t>(std::ranges::count(taken, '\n'));
    return taken;
  }

  tl::unexpected<client::Error> wrong(const std::string& what) const {
    return tl::unexpected(error_at(tag_line_, what));
  }
  tl::unexpected<client::Error> unclosed_section() const {
    return tl::unexpected(
        error_at(open_.back().line, "Unclosed section \"" + abbreviated(open_.back().text) +
                                        "\": the closing tag must repeat every word of the opening tag"));
  }

  std::string_view rest_;
  std::string_view opener_ = "{{";
  std::string_view closer_ = "}}";
  std::size_t line_ = 1;
  std::size_t tag_line_ = 1;
  std::size_t tags_ = 0;
  std::vector<Node> open_ = std::vector<Node>(1);  // the root, followed by the sections that are open
};

}  // namespace

client::Result<std::vector<Template::Node>> parse_mustache(std::string_view text) {
  return MustacheParser(text).parse();
}

}  // namespace holdfast::cli
