#include "cli/render/source.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "base/text.h"
#include "cli/input_file.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

struct TagWord {
  std::string text = {};
  std::string_view written = {};  ///< with its quotes
};

/// Splits at spaces outside double quotes. With `has_operands`, a tag in parentheses is one word.
client::Result<std::vector<TagWord>> words_of_tag(std::string_view rest, bool has_operands) {
  std::vector<TagWord> words;
  while (!(rest = trimmed(rest)).empty()) {
    const std::string_view start = rest;
    std::string text;
    bool is_in_parentheses = has_operands && rest.starts_with('(');
    while (!rest.empty() && (is_in_parentheses || !trimmed(rest.substr(0, 1)).empty())) {
      if (rest.front() == '"') {
        const auto quoted = take_quoted(rest);
        if (!quoted) return invalid("is malformed: " + quoted.error().message);
        text += *quoted;
        continue;
      }
      if (is_in_parentheses && rest.front() == '(' && !text.empty())
        return invalid("has nested parentheses: use a section for the inner value");
      is_in_parentheses = is_in_parentheses && rest.front() != ')';
      text += rest.front();
      rest.remove_prefix(1);
    }
    if (is_in_parentheses) return invalid("is malformed: the closing ) is missing");
    words.push_back({std::move(text), start.substr(0, start.size() - rest.size())});
  }
  return words;
}

Source::Operand operand_of(const TagWord& word) {
  if (word.written.starts_with('(') && word.written.ends_with(')'))
    return {std::string(trimmed(word.written.substr(1, word.written.size() - 2)))};
  const bool is_number = word.text.find_first_not_of("0123456789") == std::string::npos;
  return {word.text, word.written.starts_with('"') || is_number};
}

bool is_filter_word(const TagWord& word) {
  return !word.written.starts_with('"') && !word.written.starts_with('(') &&
         word.text.find('=') != std::string::npos;
}

bool add_health_filter(Source& source, const std::string& list) {
  const std::set<std::string> all = {"passing", "warning", "critical", "maintenance"};
  if (!source.health.empty()) return false;
  const std::vector<std::string> states = split_list(list);
  source.health = list == "any" ? all : std::set(states.begin(), states.end());
  return std::ranges::includes(all, source.health);
}

bool add_filter(Source& source, const std::string& word) {
  const std::size_t equals = word.find('=');
  if (equals == std::string::npos || equals + 1 == word.size()) return false;
  const std::string name = word.substr(0, equals);
  const std::string value = word.substr(equals + 1);
  client::ResolveOptions& filter = source.filter;
  if (name == "tag") {
    filter.tags.push_back(value);
    return true;
  }
  if (name == "health") return add_health_filter(source, value);
  if (name == "zone") return std::exchange(filter.zone, value).empty();
  if (name == "version") return std::exchange(filter.version, value).empty();
  return name.starts_with("meta.") && filter.metadata.emplace(name.substr(name.find('.') + 1), value).second;
}

client::Result<void> add_filters(Source& source, std::span<const TagWord> words) {
  for (const TagWord& word : words) {
    if (source.kind != Source::Kind::kService && source.kind != Source::Kind::kServices)
      return invalid("has two names: quote a name that contains spaces");
    if (source.kind == Source::Kind::kServices && !is_filter_word(word))
      return invalid("lists all services and takes no name: use service NAME for one service");
    if (!add_filter(source, word.text)) {
      return invalid(
          "cannot filter by " + abbreviated(word.text) +
          ": use tag=T (repeatable), or a single zone=Z, version=V, meta.NAME=V or health=H, where "
          "H is any or a list of passing, warning, critical and maintenance");
    }
  }
  return {};
}

}  // namespace

client::Result<std::optional<Source>> parse_source(std::string_view tag) {
  using enum Source::Kind;
  static const std::map<std::string_view, Source::Kind> keywords = {
      {"service", kService}, {"service*", kService}, {"services", kServices}, {"key", kKey},
      {"key*", kKey},        {"keys", kPrefix},      {"keys*", kPrefix},      {"env", kEnvironment},
      {"eq", kEquals},       {"bool", kBoolean}};
  const std::string_view keyword = tag.substr(0, tag.find_first_of(" \t\r\n"));
  const auto found = keywords.find(keyword);
  if (found == keywords.end()) return std::optional<Source>();
  Source source{found->second};
  const bool has_operands = source.is_test() || keyword.ends_with('*');
  const auto words = words_of_tag(tag.substr(keyword.size()), has_operands);
  if (!words) return tl::unexpected(words.error());
  if (words->empty() && source.kind != kServices) return std::optional<Source>();  // a field, such as {{key}}
  auto word = words->begin();
  if (has_operands) {
    for (; word != words->end() && !is_filter_word(*word); ++word)
      source.operands.push_back(operand_of(*word));
    if (source.kind == kEquals && (source.operands.size() != 2 || word != words->end()))
      return invalid("must compare two values, as in eq zone \"eu\"");
    if (source.kind == kBoolean && (source.operands.size() != 1 || word != words->end()))
      return invalid("must test one value, as in bool (key app/debug) or bool meta.canary");
    if (source.operands.empty()) return invalid("has an empty name");
  } else if (source.kind != kServices) {
    source.name = (word++)->text;
    if (source.name.empty() && source.kind != kPrefix) return invalid("has an empty name");
  }
  return add_filters(source, {word, words->end()}).map([&] { return std::optional(std::move(source)); });
}

std::string normalized_tag(std::string_view tag) {
  std::string normalized;
  for (std::string_view rest = trimmed(tag); !rest.empty();) {
    std::string_view after = trimmed(rest);
    if (after.size() < rest.size()) {
      if (!normalized.ends_with(" (") && !after.starts_with(')')) normalized += ' ';
    } else if (rest.front() == '"') {
      if (!take_quoted(after)) return normalized.append(rest);
      normalized += rest.substr(0, rest.size() - after.size());
    } else {
      normalized += rest.front();
      after.remove_prefix(1);
    }
    rest = after;
  }
  return normalized;
}

}  // namespace holdfast::cli
