#include "cli/keys/key_output.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string_view>
#include <variant>
#include <vector>

#include "cli/quoted_text.h"
#include "cli/table.h"

namespace holdfast::cli {

std::string to_text(const client::KeyValue& entry) {
  return key_text(entry.key) + " = " + value_text(entry.value);
}

std::string to_text(const client::GetResult& result, const client::GetOptions& asked,
                    std::uint64_t shown_before) {
  std::string text;
  for (const client::KeyValue& entry : result.entries) {
    if (asked.keys_only) {
      text += value_text(entry.key) + "\n";
    } else if (asked.prefix) {
      text += to_text(entry) + "\n";
    } else {
      text += entry.value + "\n";
    }
  }
  if (result.more) {
    text += "(" + std::to_string(shown_before + result.entries.size()) + " of " +
            std::to_string(result.count) + " keys)\n";
  }
  return text;
}

std::string to_text(const client::WatchEvent& event, bool with_previous) {
  std::string change = "revision " + std::to_string(event.entry.mod_revision);
  if (with_previous) change += event.previous ? ", was " + exact(event.previous->value) : ", created";
  change = "  (" + change + ")\n";
  if (event.type == client::WatchEvent::Type::kDelete) return "delete " + printable(event.entry.key) + change;
  return "put " + to_text(event.entry) + change;
}

Json to_json(const client::KeyValue& entry) {
  Json json;
  set_bytes(json, "key", entry.key);
  set_bytes(json, "value", entry.value);
  json["create_revision"] = entry.create_revision;
  json["mod_revision"] = entry.mod_revision;
  json["version"] = entry.version;
  json["lease"] = lease_text(entry.lease);
  json["changed"] = time_json(entry.changed);
  json["changed_by"] = entry.changed_by;
  return json;
}

Json to_json(const client::GetResult& result) {
  Json json;
  json["revision"] = result.revision;
  json["count"] = result.count;
  json["more"] = result.more;
  json["entries"] = list_json(result.entries, [](const client::KeyValue& entry) { return to_json(entry); });
  return json;
}

Json to_json(const client::WatchEvent& event, bool with_previous) {
  Json json;
  json["type"] = event.type == client::WatchEvent::Type::kPut ? "put" : "delete";
  Json entry = to_json(event.entry);
  entry.erase("lease");
  json.update(entry);
  if (with_previous) json["previous"] = event.previous ? to_json(*event.previous) : Json();
  return json;
}

namespace {

constexpr std::size_t kShownOfValue = 40;  // of a value
constexpr std::ptrdiff_t kUserColumn = 3;

std::string what_changed(const client::WatchEvent& event) {
  if (event.type == client::WatchEvent::Type::kDelete) return "deleted";
  if (!event.previous) return "created";
  return event.previous->value == event.entry.value ? "put again" : "changed";
}

}  // namespace

std::string to_text(const std::vector<client::WatchEvent>& changes, Moment now) {
  const bool has_users = std::ranges::any_of(
      changes, [](const client::WatchEvent& event) { return !event.entry.changed_by.empty(); });
  const auto row = [has_users](std::vector<std::string> cells) {
    if (!has_users) cells.erase(cells.begin() + kUserColumn);
    return cells;
  };
  Table table(row({"REVISION", "TIME", "AGE", "USER", "KEY", "CHANGE", "FROM", "TO"}));
  for (const client::WatchEvent& event : changes) {
    const bool has_time = event.entry.changed != Moment();
    const bool is_put = event.type == client::WatchEvent::Type::kPut;
    const bool is_change = is_put && event.previous && event.previous->value != event.entry.value;
    const std::size_t begin =
        is_change ? begin_of_difference(event.previous->value, event.entry.value, kShownOfValue) : 0;
    table.add(
        row({std::to_string(event.entry.mod_revision), has_time ? moment_text(event.entry.changed) : "-",
             has_time ? about(std::max(now - event.entry.changed, std::chrono::milliseconds(0))) : "-",
             or_dash(event.entry.changed_by), event.entry.key, what_changed(event),
             event.previous ? excerpt(event.previous->value, begin, kShownOfValue) : "-",
             is_put ? excerpt(event.entry.value, begin, kShownOfValue) : "-"}));
  }
  return table.text();
}

Json to_json(const std::vector<client::WatchEvent>& changes) {
  Json json;
  json["changes"] = Json::array();
  for (const client::WatchEvent& event : changes) json["changes"].push_back(to_json(event, true));
  return json;
}

namespace {

const std::vector<client::Step>& steps_that_ran(const client::Transaction& asked,
                                                const client::TransactionResult& result) {
  return result.succeeded ? asked.then : asked.otherwise;
}

struct StepText {
  const client::StepResult& result;

  std::string operator()(const client::PutStep& step) const {
    const auto& before = result.found.entries;
    const std::string previous =
        before.empty() ? "  (created)" : "  (was " + exact(before.front().value) + ")";
    return "put " + key_text(step.key) + " = " + value_text(step.value) + (step.previous ? previous : "") +
           "\n";
  }

  std::string operator()(const client::DeleteStep& step) const {
    std::string text = "del " + printable(step.key) + "  (" + std::to_string(result.deleted) + " deleted)\n";
    for (const client::KeyValue& entry : result.found.entries) text += "  was " + to_text(entry) + "\n";
    return text;
  }

  std::string operator()(const client::GetStep& step) const {
    client::GetOptions shown = step.options;
    shown.prefix = true;  // with its name, as other steps stand beside it
    const std::string text = to_text(result.found, shown);
    return text.empty() ? "get " + printable(step.key) + "  (not found)\n" : text;
  }

  std::string operator()(const client::Transaction& asked) const {
    return result.transaction.empty() ? "" : to_text(asked, result.transaction.front());
  }
};

struct StepJson {
  const client::StepResult& result;

  Json operator()(const client::PutStep& step) const {
    Json json = named("put", step.key);
    const auto& before = result.found.entries;
    if (step.previous) json["previous"] = before.empty() ? Json() : to_json(before.front());
    return json;
  }

  Json operator()(const client::DeleteStep& step) const {
    Json json = named("delete", step.key);
    json["deleted"] = result.deleted;
    if (!step.previous) return json;
    json["previous"] = Json::array();
    for (const client::KeyValue& entry : result.found.entries) json["previous"].push_back(to_json(entry));
    json["more"] = result.found.more;
    return json;
  }

  Json operator()(const client::GetStep& step) const {
    Json json = named("get", step.key);
    json.update(to_json(result.found));
    return json;
  }

  Json operator()(const client::Transaction& asked) const {
    return result.transaction.empty() ? Json() : to_json(asked, result.transaction.front());
  }

 private:
  static Json named(const char* type, const std::string& key) {
    Json json;
    json["type"] = type;
    set_bytes(json, "key", key);
    return json;
  }
};

}  // namespace

std::string to_text(const client::Transaction& asked, const client::TransactionResult& result) {
  const std::string revision = "revision " + std::to_string(result.revision);
  std::string text =
      asked.compares.empty() ? revision : (result.succeeded ? "then  (" : "else  (") + revision + ")";
  text += "\n";
  const auto& steps = steps_that_ran(asked, result);
  for (std::size_t index = 0; index < std::min(steps.size(), result.steps.size()); ++index) {
    text +=
        std::visit(StepText{result.steps[index]}, static_cast<const client::Step::variant&>(steps[index]));
  }
  return text;
}

Json to_json(const client::Transaction& asked, const client::TransactionResult& result) {
  Json json;
  json["revision"] = result.revision;
  json["succeeded"] = result.succeeded;
  json["steps"] = Json::array();
  const auto& steps = steps_that_ran(asked, result);
  for (std::size_t index = 0; index < std::min(steps.size(), result.steps.size()); ++index) {
    json["steps"].push_back(
        std::visit(StepJson{result.steps[index]}, static_cast<const client::Step::variant&>(steps[index])));
  }
  return json;
}

}  // namespace holdfast::cli
