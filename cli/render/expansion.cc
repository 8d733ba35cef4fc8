#include "cli/render/expansion.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/limits.h"
#include "base/setting_value.h"
#include "base/text.h"
#include "cli/input_file.h"
#include "cli/output.h"
#include "cli/quoted_text.h"
#include "cli/render/json_path.h"

namespace holdfast::cli {

namespace {

// Nested sections multiply the work and the output, however short the template is. A step is one visit of a
// node, or kBytesPerStep of memory that the expansion allocates.
constexpr std::size_t kMaxRenderedBytes = 64 * limits::kMiB;
constexpr std::size_t kMaxRenderSteps = 10'000'000;
constexpr std::size_t kBytesPerStep = 64;
// Each query is a watch, and a member accepts limits::kMaxWatchesPerConnection.
constexpr std::size_t kMaxComputedQueries = 4'000;

/// The tag that tests the value of a plain section as a boolean.
std::string boolean_test_for(const Template::Node& section) {
  const std::string start = section.kind == Template::Node::Kind::kSection ? "{{#bool " : "{{^bool ";
  const std::string tag = excerpt(section.text, 0, 80);
  if (!section.source) return start + tag + "}}";
  // Parentheses cannot be nested.
  if (section.text.find_first_of("()") != std::string::npos) return start + ".}} inside {{#" + tag + "}}";
  return start + "(" + tag + ")}}";
}

/// Makes the pieces of a file. A line with nothing but blanks, comments and the tags of sections is left out.
class Expansion {
 public:
  using Node = Template::Node;
  /// kDiscover continues after a tag that fails, because that tag's data may not have been read yet.
  enum class Mode { kRender, kDiscover };

  Expansion(const Answers& answers, Warnings& warnings, Mode mode)
      : answers_(answers), warnings_(warnings), mode_(mode) {}

  client::Result<void> add(const std::vector<Node>& nodes) {
    ++steps_;
    for (const Node& node : nodes) {
      steps_ += 1 + node.text.size() / kBytesPerStep;
      if (node.kind == Node::Kind::kText) {
        add_text(node.text);
      } else if (node.kind == Node::Kind::kComment) {
        line_has_tag_ = true;
      } else if (auto added = add_tag(node); !added) {
        if (mode_ == Mode::kRender || added.error().code == client::Errc::kLimitExceeded) return added;
      }
      if (auto within = check_limits(); !within) return within;
    }
    return check_limits();
  }

  std::vector<Piece> finish() && {
    end_line();
    return std::move(pieces_);
  }

  const Queries& computed_queries() const { return queries_; }

 private:
  tl::unexpected<client::Error> limit_exceeded(const std::string& what) const {
    return tl::unexpected(
        client::Error{client::Errc::kLimitExceeded,
                      error_at(tag_line_, what).message +
                          "; nest fewer lists in each other, or select fewer keys or instances"});
  }

  client::Result<void> check_limits() const {
    if (steps_ > kMaxRenderSteps)
      return limit_exceeded("rendering takes more than " + std::to_string(kMaxRenderSteps) + " steps");
    if (output_bytes_ > kMaxRenderedBytes)
      return limit_exceeded("the output is larger than " + size_text(kMaxRenderedBytes));
    return {};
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

  /// A value that has to be computed is stored in `storage`.
  client::Result<const Field*> field_of(const Node& node, Field& storage) {
    if (node.source) return node.operands.empty() ? read(node, node.source->name) : compute(node, storage);
    if (!node.is_json_path) {
      const Field* const field = look_up(scopes_, node.text);
      return field != nullptr ? field : &missing_field();
    }
    std::size_t work = 0;
    auto found = follow_json_path(scopes_, node.text, work);
    if (!found) return invalid(origin_of(node) + " " + found.error().message);
    storage = *std::move(found);
    steps_ += (work + memory_of(storage)) / kBytesPerStep;
    return &storage;
  }

  /// A test, or a source with a computed name. Either is missing if one of its operands is.
  client::Result<const Field*> compute(const Node& node, Field& storage) {
    std::vector<std::string> values;
    for (const Node& operand : node.operands) {
      if (operand.kind == Node::Kind::kText) {
        values.push_back(operand.text);
        continue;
      }
      auto field = field_of(operand, storage);
      if (!field || (*field)->kind == Field::Kind::kMissing) return field;
      steps_ += 1 + (*field)->text.size() / kBytesPerStep;
      if (const auto within = check_limits(); !within) return tl::unexpected(within.error());
      values.push_back((*field)->text);
    }
    if (!node.is_test()) return read(node, joined(values, ""));
    const std::optional<bool> result = node.source->kind == Source::Kind::kBoolean
                                           ? parse_bool_setting(trimmed_setting(values.front()))
                                           : values.front() == values.back();
    if (!result)
      return invalid(origin_of(node) +
                     " is not a boolean: set the value to true, false, yes, no, on, off, 1 or 0");
    storage = flag_field("", *result);
    return &storage;
  }

  client::Result<const Field*> read(const Node& node, const std::string& name) {
    const std::pair key{std::string_view(node.text), name};
    if (const auto cached = sources_.find(key); cached != sources_.end()) return &cached->second;
    Source source = *node.source;
    source.name = name;
    const Queries needed = queries_of(source, answers_);
    if (!source.operands.empty() || source.kind == Source::Kind::kServices) {
      for (const Query& query : needed) {
        if (queries_.size() == kMaxComputedQueries && !queries_.contains(query)) {
          return limit_exceeded("the template reads more than " + std::to_string(kMaxComputedQueries) +
                                " services and keys with computed names");
        }
        queries_.insert(query);
      }
    }
    steps_ += needed.size();
    const auto is_answered = [this](const Query& query) { return answers_.queries.contains(query); };
    if (mode_ == Mode::kDiscover && !std::ranges::all_of(needed, is_answered)) return invalid("not read yet");
    const Field& field = sources_.emplace(key, value_of(source, answers_, warnings_)).first->second;
    steps_ += (name.size() + memory_of(field)) / kBytesPerStep;
    return &field;
  }

  client::Result<void> add_tag(const Node& node) {
    tag_line_ = node.line;
    Field storage;
    const auto found = field_of(node, storage);
    if (!found) return tl::unexpected(found.error());
    const Field& field = **found;
    if (node.kind == Node::Kind::kEscaped || node.kind == Node::Kind::kUnescaped)
      return add_value(node, field);
    line_has_tag_ = true;
    const bool is_set = field.is_set(node.prints_value);
    if (is_set && !node.prints_value) warn_if_false_in_sdks(node, field);
    if (is_set != (node.kind == Node::Kind::kSection)) return {};
    if (node.kind == Node::Kind::kInverted || node.is_test()) return add_section(node, {});
    if (field.kind == Field::Kind::kList) return add_list(node, field);
    steps_ += field.text.size() / kBytesPerStep;
    if (!is_json_array(field)) return add_section(node, scope_of_value(field));
    const auto elements = json_elements(field);
    if (!elements) return invalid(origin_of(node) + " " + elements.error().message);
    steps_ += memory_of(*elements) / kBytesPerStep;
    return add_list(node, *elements);
  }

  /// A plain section treats "off" and "no" as text, because templates such as "gzip {{.}};" print them.
  void warn_if_false_in_sdks(const Node& node, const Field& field) {
    const bool can_be_json_string = node.is_json_path || node.text == "value" || node.text == ".";
    if (!field.is_setting && !can_be_json_string) return;
    if (parse_bool_setting(field.content()).value_or(true) || !warned_.insert(&node).second) return;
    warnings_.insert(origin_of(node) + " is \"" + std::string(field.content()) +
                     "\", which is true in a section but false in the SDKs; to test a boolean, write " +
                     boolean_test_for(node));
  }

  client::Result<void> add_list(const Node& node, const Field& list) {
    for (const Scope& item : list.items) {
      if (auto added = add_section(node, item); !added) return added;
    }
    return {};
  }

  client::Result<void> add_section(const Node& node, const Scope& scope) {
    scopes_.push_back(&scope);
    sections_.push_back(&node);
    auto added = add(node.children);
    sections_.pop_back();
    scopes_.pop_back();
    line_has_tag_ = true;
    return added;
  }

  /// How a message names the tag's value: "line 3: {{port}} of the instance web-1".
  std::string origin_of(const Node& node) const {
    std::string origin = node.quoted();
    if (!node.source || !node.operands.empty()) {
      for (const auto& [field, noun] :
           {std::pair("key", "key"), std::pair("id", "instance"), std::pair("service", "service")}) {
        if (const Field* const owner = look_up(scopes_, field))
          origin += std::string(" of the ") + noun + " " + exact(abbreviated(owner->text));
      }
    }
    if (node.is_json_path && !sections_.empty()) origin += " in " + sections_.back()->quoted();
    return error_at(node.line, origin).message;
  }

  client::Result<void> add_value(const Node& node, const Field& field) {
    std::string origin = origin_of(node);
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
  Warnings& warnings_;
  const Mode mode_;
  std::map<std::pair<std::string_view, std::string>, Field> sources_;  ///< by the tag's text and the name
  Queries queries_;
  std::set<const Node*> warned_;       ///< a section in a list causes only one warning
  std::vector<const Node*> sections_;  ///< one for each of scopes_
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

client::Result<std::vector<Piece>> expand(const std::vector<Template::Node>& nodes, const Answers& answers,
                                          Warnings& warnings) {
  Expansion expansion(answers, warnings, Expansion::Mode::kRender);
  if (const auto added = expansion.add(nodes); !added) return tl::unexpected(added.error());
  return std::move(expansion).finish();
}

Queries discover_queries(const std::vector<Template::Node>& nodes, const Answers& answers) {
  Warnings ignored;
  Expansion expansion(answers, ignored, Expansion::Mode::kDiscover);
  std::ignore = expansion.add(nodes);  // expand() reports a limit that is exceeded
  return expansion.computed_queries();
}

}  // namespace holdfast::cli
