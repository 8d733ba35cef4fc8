#include "cli/render/template.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "base/text.h"
#include "cli/input_file.h"
#include "cli/output.h"
#include "cli/quoted_text.h"
#include "cli/render/mustache.h"

namespace holdfast::cli {

namespace {

using Node = Template::Node;
using Scopes = std::vector<const Scope*>;

// Nested sections multiply the work and the output, however short the template is. A step is one visit of a
// node, or kBytesPerStep of memory that the expansion allocates.
constexpr std::size_t kMaxRenderedBytes = 64 * limits::kMiB;
constexpr std::size_t kMaxRenderSteps = 10'000'000;
constexpr std::size_t kBytesPerStep = 64;

std::string tag_text(const Node& node) { return "{{" + excerpt(node.text, 0, 80) + "}}"; }

/// The innermost scope that has the name counts. Returns null if no scope has it.
const Field* look_up(const Scopes& scopes, std::string_view name) {
  for (auto scope = scopes.rbegin(); scope != scopes.rend(); ++scope) {
    if (const Field* const field = find_field(**scope, name)) return field;
  }
  return nullptr;
}

/// The scope in the section of a value that is not a list. The value is available as {{.}}.
Scope scope_of_value(const Field& value) { return {Field{".", value.kind, value.text}}; }

std::size_t memory_of(const Field& field) {
  std::size_t bytes = field.text.size();
  for (const Scope& item : field.items) {
    bytes += sizeof(Scope) + item.capacity() * sizeof(Field);
    for (const Field& child : item) bytes += memory_of(child);
  }
  return bytes;
}

std::string advice_on(const std::string& name, const Scopes& scopes) {
  if (name.starts_with('#') || name.starts_with('^')) return "put a space between { and the section tag";
  std::vector<std::string> names;
  for (const Scope* const scope : scopes) {
    for (const Field& field : *scope) {
      if (std::ranges::count(names, field.name) == 0) names.push_back(field.name);
    }
  }
  if (const auto meant = closest(name, names)) return "did you mean " + *meant + "?";
  names.insert(names.end(), {"service NAME", "key KEY", "keys PREFIX"});
  return "the available names are " + joined(names, ", ");
}

/// Makes the pieces of a file. A line with nothing but blanks, comments and the tags of sections is left out.
class Expansion {
 public:
  explicit Expansion(const Answers& answers) : answers_(answers) {}

  client::Result<void> add(const std::vector<Node>& nodes) {
    ++steps_;
    for (const Node& node : nodes) {
      steps_ += 1 + node.text.size() / kBytesPerStep;
      if (node.kind == Node::Kind::kText) {
        add_text(node.text);
      } else if (node.kind == Node::Kind::kComment) {
        line_has_tag_ = true;
      } else if (auto added = add_tag(node); !added) {
        return added;
      }
      if (auto within = check_limits(); !within) return within;
    }
    return check_limits();
  }

  std::vector<Piece> finish() && {
    end_line();
    return std::move(pieces_);
  }

 private:
  client::Result<void> check_limits() const {
    if (steps_ <= kMaxRenderSteps && output_bytes_ <= kMaxRenderedBytes) return {};
    const std::string what = steps_ > kMaxRenderSteps
                                 ? "rendering takes more than " + std::to_string(kMaxRenderSteps) + " steps"
                                 : "the output is larger than " + size_text(kMaxRenderedBytes);
    return tl::unexpected(
        client::Error{client::Errc::kLimitExceeded,
                      error_at(tag_line_, what).message +
                          "; nest fewer lists in each other, or select fewer keys or instances"});
  }

  void add_piece(Piece piece) {
    steps_ += 1 + (sizeof(Piece) + piece.text.size() + piece.origin.size()) / kBytesPerStep;
    output_bytes_ += piece.text.size();
    pieces_.push_back(std::move(piece));
  }

  /// Only the first and the last line of the text can share a line with a tag.
  void add_text(std::string_view text) {
    const std::size_t first_end = text.find('\n');
    if (first_end == std::string_view::npos) return add_to_line(text);
    const std::size_t last_end = text.rfind('\n');
    add_to_line(text.substr(0, first_end + 1));
    end_line();
    add_to_line(text.substr(first_end + 1, last_end - first_end));
    end_line();
    add_to_line(text.substr(last_end + 1));
  }

  void add_to_line(std::string_view text) {
    if (text.empty()) return;
    add_piece({Piece::Kind::kVerbatim, std::string(text)});
    line_has_content_ = line_has_content_ || !trimmed(text).empty();
  }

  void end_line() {
    if (line_has_tag_ && !line_has_content_) pieces_.resize(line_begin_);
    line_begin_ = pieces_.size();
    line_has_tag_ = line_has_content_ = false;
  }

  const Field& field_of(const Node& node) {
    if (!node.source) {
      const Field* const field = look_up(scopes_, node.text);
      return field != nullptr ? *field : missing_field();
    }
    const auto [cached, is_new] = sources_.try_emplace(node.text);
    if (is_new) {
      cached->second = value_of(*node.source, answers_);
      steps_ += memory_of(cached->second) / kBytesPerStep;
    }
    return cached->second;
  }

  client::Result<void> add_tag(const Node& node) {
    tag_line_ = node.line;
    const Field& field = field_of(node);
    if (node.kind == Node::Kind::kEscaped || node.kind == Node::Kind::kUnescaped)
      return add_value(node, field);
    line_has_tag_ = true;
    if (field.is_set() != (node.kind == Node::Kind::kSection)) return {};
    if (!field.is_set()) return add_section(node, {});
    if (field.kind != Field::Kind::kList) {
      steps_ += field.text.size() / kBytesPerStep;
      return add_section(node, scope_of_value(field));
    }
    for (const Scope& item : field.items) {
      if (auto added = add_section(node, item); !added) return added;
    }
    return {};
  }

  client::Result<void> add_section(const Node& node, const Scope& scope) {
    scopes_.push_back(&scope);
    auto added = add(node.children);
    scopes_.pop_back();
    line_has_tag_ = true;
    return added;
  }

  client::Result<void> add_value(const Node& node, const Field& field) {
    std::string origin = tag_text(node);
    if (!node.source) {
      if (const Field* const key = look_up(scopes_, "key"))
        origin += " of the key " + exact(abbreviated(key->text));
      if (const Field* const id = look_up(scopes_, "id"))
        origin += " of the instance " + exact(abbreviated(id->text));
    }
    origin = error_at(node.line, origin).message;
    if (field.kind == Field::Kind::kMissing)
      return invalid(origin + " does not exist: set it, or wrap the tag in a section of the same name");
    const Piece::Kind kind = node.kind == Node::Kind::kUnescaped  ? Piece::Kind::kVerbatim
                             : field.kind == Field::Kind::kNumber ? Piece::Kind::kNumber
                                                                  : Piece::Kind::kText;
    add_piece({kind, field.text, std::move(origin)});
    line_has_content_ = true;
    return {};
  }

  const Answers& answers_;
  std::map<std::string_view, Field> sources_;  // by the text of the tag
  Scopes scopes_;
  std::vector<Piece> pieces_;
  std::size_t steps_ = 0;
  std::size_t output_bytes_ = 0;
  std::size_t tag_line_ = 1;
  std::size_t line_begin_ = 0;  ///< in pieces_
  bool line_has_tag_ = false;
  bool line_has_content_ = false;
};

}  // namespace

client::Result<Template> Template::parse(const std::string& text) {
  auto nodes = parse_mustache(text);
  if (!nodes) return tl::unexpected(nodes.error());
  Template parsed;
  parsed.nodes_ = *std::move(nodes);
  Scopes scopes;
  if (const auto checked = parsed.check(parsed.nodes_, scopes); !checked)
    return tl::unexpected(checked.error());
  return parsed;
}

client::Result<void> Template::check(std::vector<Node>& nodes, Scopes& scopes) {
  for (Node& node : nodes) {
    if (node.kind == Node::Kind::kText || node.kind == Node::Kind::kComment) continue;
    const auto refuse = [&node](const std::string& why) {
      return tl::unexpected(error_at(node.line, tag_text(node) + " " + why));
    };
    const auto source = parse_source(node.text);
    if (!source) return refuse(source.error().message);
    node.source = *source;
    if (node.source) sources_.push_back(*node.source);
    const Field sample = node.source ? sample_of(*node.source) : Field{};
    const Field* const field = node.source ? &sample : look_up(scopes, node.text);
    if (field == nullptr) return refuse("is unknown: " + advice_on(node.text, scopes));
    if (node.kind == Node::Kind::kEscaped || node.kind == Node::Kind::kUnescaped) {
      if (field->kind == Field::Kind::kList) return refuse("is a list: use it as a section, with # and /");
      needs_syntax_ = needs_syntax_ || node.kind == Node::Kind::kEscaped;
      continue;
    }
    const Scope scope = node.kind == Node::Kind::kInverted  ? Scope{}
                        : field->kind == Field::Kind::kList ? field->items.front()
                                                            : scope_of_value(*field);
    scopes.push_back(&scope);
    if (auto checked = check(node.children, scopes); !checked) return checked;
    scopes.pop_back();
  }
  return {};
}

client::Result<std::string> Template::render(const Answers& answers, Syntax syntax) const {
  Expansion expansion(answers);
  if (const auto added = expansion.add(nodes_); !added) return tl::unexpected(added.error());
  return join_escaped(std::move(expansion).finish(), syntax);
}

}  // namespace holdfast::cli
