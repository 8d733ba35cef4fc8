#include "cli/render/template.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "cli/input_file.h"
#include "cli/output.h"
#include "cli/quoted_text.h"
#include "cli/render/expansion.h"
#include "cli/render/json_path.h"
#include "cli/render/mustache.h"

namespace holdfast::cli {

namespace {

std::string advice_on(const std::string& name, const Scopes& scopes) {
  if (name.starts_with('#') || name.starts_with('^')) return "put a space between { and the section tag";
  std::vector<std::string> names;
  for (const Scope* const scope : scopes) {
    for (const Field& field : *scope) {
      if (std::ranges::count(names, field.name) == 0) names.push_back(field.name);
    }
  }
  if (const auto meant = closest(name, names)) return "did you mean " + *meant + "?";
  names.insert(names.end(),
               {"service NAME", "services", "key KEY", "keys PREFIX", "env NAME", "eq A B", "bool A"});
  return "the available names are " + joined(names, ", ");
}

/// In {{#x}}{{.}}{{/x}}{{^x}}default{{/x}}, exactly one of the two sections must be rendered, also if x is
/// false. Pairs each inverted section with a sibling section of the same name, preferring its neighbours.
void pair_defaults(std::vector<Template::Node>& nodes) {
  using Kind = Template::Node::Kind;
  std::vector<bool> is_paired(nodes.size());
  for (const std::size_t reach : {std::size_t{1}, std::size_t{2}, nodes.size()}) {
    std::map<std::string_view, std::size_t> unpaired;
    for (std::size_t index = 0; index < nodes.size(); ++index) {
      Template::Node& node = nodes[index];
      if (is_paired[index] || (node.kind != Kind::kSection && node.kind != Kind::kInverted)) continue;
      const std::size_t other = std::exchange(unpaired.try_emplace(node.text, index).first->second, index);
      if (is_paired[other] || nodes[other].kind == node.kind || index - other > reach) continue;
      node.prints_value = nodes[other].prints_value = node.prints_value || nodes[other].prints_value;
      is_paired[index] = is_paired[other] = true;
    }
  }
}

}  // namespace

/// Resolves every name against sample data, and records what the expansion needs to know about each node.
class Template::Checker {
 public:
  explicit Checker(Template& checked) : template_(checked) {}

  client::Result<void> check(std::vector<Node>& nodes) {
    for (Node& node : nodes) {
      if (node.kind == Node::Kind::kText || node.kind == Node::Kind::kComment) continue;
      const auto sample = resolve(node);
      if (!sample) return tl::unexpected(sample.error());
      const bool is_value = node.kind == Node::Kind::kEscaped || node.kind == Node::Kind::kUnescaped;
      auto checked = is_value ? check_value(node, *sample) : check_section(node, *sample);
      if (!checked) return checked;
    }
    pair_defaults(nodes);
    return {};
  }

  /// Call it after check(). All sections with the same tag must skip the same instances, so that
  /// {{^service web}} is rendered whenever {{#service web}} is not.
  void mark_endpoint_sources(std::vector<Node>& nodes) const {
    for (Node& node : nodes) {
      if (node.source) node.source->needs_endpoint = endpoint_sources_.contains(node.text);
      mark_endpoint_sources(node.children);
    }
  }

 private:
  static tl::unexpected<client::Error> reject(const Node& node, const std::string& why) {
    return tl::unexpected(error_at(node.line, node.quoted() + " " + why));
  }

  /// Returns: a sample of the tag's value.
  client::Result<Field> resolve(Node& node) {
    auto source = parse_source(node.text);
    if (!source) return reject(node, source.error().message);
    node.source = *std::move(source);
    if (node.source) {
      node.text = normalized_tag(node.text);  // sections of the same source are matched by their text
      return add_source(node, *node.source);
    }
    if (const Field* const field = look_up(scopes_, node.text)) {
      // meta.NAME is absent from the sample, but its value can be JSON.
      return field->kind == Field::Kind::kMissing ? setting_field("", "") : *field;
    }
    auto sample = sample_of_json_path(scopes_, node.text);
    if (!sample) return reject(node, "is unknown: " + advice_on(node.text, scopes_));
    node.is_json_path = true;
    return *std::move(sample);
  }

  client::Result<Field> add_source(Node& node, const Source& source) {
    for (const Source::Operand& operand : source.operands) {
      node.operands.push_back(
          {operand.is_literal ? Node::Kind::kText : Node::Kind::kUnescaped, operand.text, node.line});
    }
    if (auto checked = check(node.operands); !checked) {
      checked.error().message += "; in " + node.quoted() + ", put literal text in double quotes";
      return tl::unexpected(checked.error());
    }
    if (source.operands.empty()) template_.fixed_queries_.merge(queries_of(source, {}));
    if (source.kind == Source::Kind::kServices || (!source.operands.empty() && !node.is_test()))
      template_.has_computed_queries_ = true;
    return sample_of(source);
  }

  client::Result<void> check_value(const Node& node, const Field& sample) {
    if (sample.kind == Field::Kind::kList)
      return reject(node, "is a list: use it as a section, with # and /");
    if (node.kind == Node::Kind::kEscaped) template_.needs_syntax_ = true;
    mark_printing_sections(node.text);
    if (node.text == "endpoint") require_endpoint();
    return {};
  }

  client::Result<void> check_section(Node& node, const Field& sample) {
    const Scope scope = node.kind == Node::Kind::kInverted || node.is_test() ? Scope{}
                        : sample.items.empty()                               ? scope_of_value(sample)
                                                                             : sample.items.front();
    scopes_.push_back(&scope);
    sections_.push_back(&node);
    auto checked = check(node.children);
    sections_.pop_back();
    scopes_.pop_back();
    return checked;
  }

  void mark_printing_sections(std::string_view name) {
    for (std::size_t depth = sections_.size(); depth-- > 0;) {
      Node& section = *sections_[depth];
      const bool is_own = name == "." ? find_field(*scopes_[depth], name) != nullptr : name == section.text;
      if (!is_own || section.kind != Node::Kind::kSection) continue;
      section.prints_value = true;
      name = section.text;  // an enclosing section may test the same value
    }
  }

  /// Unless the template tests {{#port}} or {{#address}} itself.
  void require_endpoint() {
    for (auto open = sections_.rbegin(); open != sections_.rend(); ++open) {
      Node& section = **open;
      if (section.text == "port" || section.text == "address") return;
      if (section.kind != Node::Kind::kSection || !section.source) continue;
      if (section.source->kind != Source::Kind::kService && section.source->kind != Source::Kind::kServices)
        continue;
      endpoint_sources_.insert(section.text);
      return;
    }
  }

  Template& template_;
  Scopes scopes_;
  std::vector<Node*> sections_;             ///< one for each of scopes_
  std::set<std::string> endpoint_sources_;  ///< the tags of the sections that print {{endpoint}}
};

std::string Template::Node::quoted() const { return "{{" + excerpt(text, 0, 80) + "}}"; }

client::Result<Template> Template::parse(const std::string& text) {
  auto nodes = parse_mustache(text);
  if (!nodes) return tl::unexpected(nodes.error());
  Template parsed;
  parsed.nodes_ = *std::move(nodes);
  Checker checker(parsed);
  if (const auto checked = checker.check(parsed.nodes_); !checked) return tl::unexpected(checked.error());
  checker.mark_endpoint_sources(parsed.nodes_);
  return parsed;
}

Queries Template::queries(const Answers& answers) const {
  Queries all = fixed_queries_;
  if (has_computed_queries_) all.merge(discover_queries(nodes_, answers));
  return all;
}

client::Result<std::string> Template::render(const Answers& answers, Syntax syntax,
                                             Warnings& warnings) const {
  return expand(nodes_, answers, warnings).and_then([syntax](const std::vector<Piece>& pieces) {
    return join_escaped(pieces, syntax);
  });
}

}  // namespace holdfast::cli
