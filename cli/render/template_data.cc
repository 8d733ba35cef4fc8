#include "cli/render/template_data.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/endpoint.h"
#include "base/text.h"
#include "cli/input_file.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

/// Split at blanks, but for those in double quotes.
client::Result<std::vector<std::string>> words_of_tag(std::string_view rest) {
  std::vector<std::string> words;
  while (!(rest = trimmed(rest)).empty()) {
    std::string& word = words.emplace_back();
    while (!rest.empty() && !trimmed(rest.substr(0, 1)).empty()) {
      if (rest.front() == '"') {
        const auto quoted = take_quoted(rest);
        if (!quoted) return invalid("is malformed: " + quoted.error().message);
        word += *quoted;
      } else {
        word += rest.front();
        rest.remove_prefix(1);
      }
    }
  }
  return words;
}

bool add_selection(client::ResolveOptions& filter, const std::string& word) {
  const std::size_t equals = word.find('=');
  if (equals == std::string::npos || equals + 1 == word.size()) return false;
  const std::string name = word.substr(0, equals);
  const std::string value = word.substr(equals + 1);
  if (name == "tag") {
    filter.tags.push_back(value);
    return true;
  }
  if (name == "zone") return std::exchange(filter.zone, value).empty();
  if (name == "version") return std::exchange(filter.version, value).empty();
  return name.starts_with("meta.") && filter.metadata.emplace(name.substr(name.find('.') + 1), value).second;
}

bool is_selected(const client::Instance& instance, const client::ResolveOptions& filter) {
  const auto has_tag = [&](const std::string& tag) { return std::ranges::count(instance.tags, tag) > 0; };
  return std::ranges::all_of(filter.tags, has_tag) &&
         std::ranges::includes(instance.metadata, filter.metadata) &&
         (filter.zone.empty() || filter.zone == instance.zone) &&
         (filter.version.empty() || filter.version == instance.version);
}

Field text_field(const char* name, std::string text) { return {name, Field::Kind::kText, std::move(text)}; }
Field number_field(const char* name, std::uint64_t number) {
  return {name, Field::Kind::kNumber, std::to_string(number)};
}
Field flag_field(const char* name, bool is_set) {
  return {name, Field::Kind::kNumber, is_set ? "true" : "false"};
}

Field list_field(const char* name, std::vector<Scope> items) {
  for (std::size_t index = 0; index < items.size(); ++index) {
    items[index].push_back(number_field("index", index));
    items[index].push_back(flag_field("first", index == 0));
    items[index].push_back(flag_field("last", index + 1 == items.size()));
  }
  return {name, Field::Kind::kList, "", std::move(items)};
}

/// nginx refuses the weight 0 and haproxy one above 256. As for the resolver, 0 gets calls only if all are 0.
std::uint64_t proxy_weight(std::uint64_t weight, std::uint64_t heaviest) {
  constexpr std::uint64_t kMost = 256;
  if (heaviest == 0) return 1;
  return heaviest <= kMost ? weight : (weight * kMost + heaviest - 1) / heaviest;
}

/// Each item of its lists begins with a name and its value: find_field() relies on that.
Scope scope_of(const client::Instance& instance, std::uint32_t heaviest) {
  std::vector<Scope> tags;
  std::vector<Scope> metadata;
  std::vector<Scope> ports;
  for (const std::string& tag : instance.tags)
    tags.push_back({text_field("name", tag), text_field(".", tag)});
  for (const auto& [name, value] : instance.metadata)
    metadata.push_back({text_field("name", name), text_field("value", value)});
  for (const auto& [name, port] : instance.ports)
    ports.push_back({text_field("name", name), number_field("port", port)});
  const std::string endpoint = Endpoint{instance.address, instance.port}.to_string();
  const char* const health = instance.health == client::Health::kPassing   ? "passing"
                             : instance.health == client::Health::kWarning ? "warning"
                                                                           : "critical";
  return {text_field("id", instance.id),
          text_field("endpoint", endpoint),
          text_field("address", instance.address),
          text_field("host", endpoint.substr(0, endpoint.rfind(':'))),
          number_field("port", instance.port),
          number_field("weight", instance.weight),
          number_field("proxy_weight", proxy_weight(instance.weight, heaviest)),
          text_field("zone", instance.zone),
          text_field("version", instance.version),
          text_field("health", health),
          list_field("tags", std::move(tags)),
          list_field("meta", std::move(metadata)),
          list_field("ports", std::move(ports))};
}

}  // namespace

client::Result<std::optional<Source>> parse_source(std::string_view tag) {
  const auto words = words_of_tag(tag);
  if (!words) return tl::unexpected(words.error());
  const std::map<std::string, Source::Kind> kinds = {
      {"service", Source::Kind::kService}, {"key", Source::Kind::kKey}, {"keys", Source::Kind::kPrefix}};
  if (words->size() < 2 || !kinds.contains(words->front())) return std::optional<Source>();
  Source source{kinds.at(words->front()), (*words)[1]};
  if (source.name.empty() && source.kind != Source::Kind::kPrefix) return invalid("has an empty name");
  for (auto word = words->begin() + 2; word != words->end(); ++word) {
    if (source.kind != Source::Kind::kService)
      return invalid("has two names: quote a name that contains spaces");
    if (!add_selection(source.filter, *word)) {
      return invalid("cannot filter by " + abbreviated(*word) +
                     ": use tag=T (repeatable), or a single zone=Z, version=V or meta.NAME=V");
    }
  }
  return std::optional(std::move(source));
}

bool Field::is_set() const {
  if (kind == Kind::kNumber) return text != "0" && text != "false";
  return !text.empty() || !items.empty();
}

const Field& missing_field() {
  static const Field missing;
  return missing;
}

Field value_of(const Source& source, const Answers& answers) {
  if (source.kind == Source::Kind::kKey) {
    const auto found = answers.keys.find(source.name);
    return found == answers.keys.end() ? Field{} : text_field("", found->second);
  }
  std::vector<Scope> items;
  if (source.kind == Source::Kind::kPrefix) {
    for (auto entry = answers.keys.lower_bound(source.name);
         entry != answers.keys.end() && entry->first.starts_with(source.name); ++entry) {
      items.push_back({text_field("key", entry->first),
                       text_field("name", entry->first.substr(source.name.size())),
                       text_field("value", entry->second)});
    }
    return list_field("", std::move(items));
  }
  std::vector<const client::Instance*> selected;
  std::uint32_t heaviest = 0;
  for (const client::Instance& instance : answers.services.at(source.name)) {
    if (!is_selected(instance, source.filter)) continue;
    selected.push_back(&instance);
    heaviest = std::max(heaviest, instance.weight);
  }
  for (const client::Instance* instance : selected) items.push_back(scope_of(*instance, heaviest));
  return list_field("", std::move(items));
}

Field sample_of(const Source& source) {
  const client::Instance instance{.tags = {""}, .metadata = {{"", ""}}, .ports = {{"", 0}}};
  Answers answers;
  answers.services[source.name].push_back(instance);
  answers.keys[source.name] = "";
  return value_of({source.kind, source.name}, answers);
}

const Field* find_field(const Scope& scope, std::string_view name) {
  const std::size_t dot = name.find('.');
  for (const Field& field : scope) {
    if (field.name == name) return &field;
    if (field.kind != Field::Kind::kList || dot == std::string_view::npos ||
        field.name != name.substr(0, dot))
      continue;
    for (const Scope& item : field.items) {
      if (item[0].text == name.substr(dot + 1)) return &item[1];
    }
    return &missing_field();
  }
  return nullptr;
}

}  // namespace holdfast::cli
