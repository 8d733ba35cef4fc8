#include "cli/keys/import_plan.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/catch.h"

/// What import makes of keys that were exported, edited in the file, and changed by others.
namespace holdfast::cli {
namespace {

using Values = std::map<std::string, std::string>;

std::vector<client::KeyValue> entries(const Values& values, std::uint64_t revision) {
  std::vector<client::KeyValue> entries;
  for (const auto& [key, value] : values) {
    client::KeyValue& entry = entries.emplace_back();
    entry.key = "app/" + key;
    entry.value = value;
    entry.mod_revision = revision;
  }
  return entries;
}

/// Each entry is a page of its own.
ReadPage single_pages(const std::vector<client::KeyValue>& all) {
  return [all, next = std::size_t{0}]() mutable {
    return next < all.size() ? std::vector{all[next++]} : std::vector<client::KeyValue>();
  };
}

struct Found {
  Values result;
  std::vector<std::string> both, left_out;
};

/// Exported at revision 5; what others wrote has revision 9.
Found plan(const std::optional<Values>& exported, const Values& file, const Values& present,
           ImportRules rules, bool has_file_contents = false) {
  const KeySet keys{"app/", file, 5};
  const auto now = entries(present, 9);
  const auto then = entries(exported.value_or(Values()), 5);
  const ImportPlan plan =
      plan_import({keys, has_file_contents, single_pages(now), exported ? single_pages(then) : nullptr},
                  rules)
          .value();
  Found found;
  found.result = present;
  for (const KeyChange& change : plan.changes) {
    found.result.erase(change.key.substr(4));
    if (change.after) found.result.emplace(change.key.substr(4), change.after->value);
  }
  for (const ChangedByBoth& key : plan.both.first) found.both.push_back(key.key);
  found.left_out = plan.left_out.first;
  return found;
}

using Names = std::vector<std::string>;
constexpr ImportRules kSet = {};
constexpr ImportRules kMerge = {true, false};
constexpr ImportRules kMergeAndDelete = {true, true};

TEST_CASE("a merge writes only what the file changed") {
  const Found found = plan(Values{{"a", "1"}, {"b", "1"}, {"c", "1"}}, {{"a", "2"}, {"b", "1"}, {"c", "1"}},
                           {{"a", "1"}, {"b", "3"}, {"new", "4"}}, kMerge);
  CHECK(found.result == Values{{"a", "2"}, {"b", "3"}, {"new", "4"}});
  CHECK(found.both == Names{});
}

TEST_CASE("a merge stands back where both changed a key to different values") {
  const Values then = {{"a", "1"}, {"b", "1"}, {"gone", "1"}};
  const Values file = {{"a", "2"}, {"b", "2"}, {"gone", "2"}, {"new", "2"}};
  CHECK(plan(then, file, {{"a", "2"}, {"b", "3"}, {"new", "3"}}, kMerge).both ==
        Names{"app/b", "app/gone", "app/new"});
}

TEST_CASE("a key that was taken out of the file goes if that is asked for, and nobody changed it") {
  const Values then = {{"a", "1"}, {"b", "1"}};
  const Found kept = plan(then, {{"a", "1"}}, then, kMerge);
  CHECK(kept.result == then);
  CHECK(kept.left_out == Names{"app/b"});
  CHECK(plan(then, {{"a", "1"}}, {{"a", "1"}, {"b", "1"}, {"new", "3"}}, kMergeAndDelete).result ==
        Values{{"a", "1"}, {"new", "3"}});
  CHECK(plan(then, {{"a", "1"}}, {{"a", "1"}, {"b", "3"}}, kMergeAndDelete).both == Names{"app/b"});
}

TEST_CASE("without a merge the file's values hold, and what others changed is named") {
  const Values file = {{"a", "1"}, {"b", "1"}};
  const Found found = plan(file, file, {{"a", "1"}, {"b", "3"}, {"new", "4"}}, kSet);
  CHECK(found.result == Values{{"a", "1"}, {"b", "1"}, {"new", "4"}});
  CHECK(found.both == Names{"app/b"});
  // The history has ended: the revision of the last change tells.
  CHECK(plan(std::nullopt, file, {{"a", "1"}, {"b", "3"}}, kSet).both == Names{"app/b"});
}

TEST_CASE("a file that an editor saved in its own way has changed nothing") {
  CHECK(plan(Values{{"a", "x\ny"}}, {{"a", "x\r\ny\r\n"}}, {{"a", "3"}}, kMerge, true).result ==
        Values{{"a", "3"}});
}

TEST_CASE("a held key is skipped and causes no merge conflict") {
  const KeySet file{"app/", {{"leader", "edited"}}, 5};
  const auto then = entries({{"backup", "1"}, {"leader", "1"}}, 5);
  auto now = entries({{"backup", "2"}, {"leader", "2"}}, 9);
  for (client::KeyValue& entry : now) entry.session = {7};
  const ImportPlan merged =
      plan_import({file, false, single_pages(now), single_pages(then)}, kMergeAndDelete).value();
  CHECK(merged.both.count == 0);
  CHECK(merged.skipped.size() == 2);
  CHECK(merged.changes.empty());
}

TEST_CASE("a merge writes flags only if they were edited in the file") {
  const auto merge = [](const std::string& value, std::uint64_t in_file, std::uint64_t present) {
    KeySet file{"app/", {{"a", value}}, 5};
    file.flags = {{"a", in_file}};
    auto then = entries({{"a", "1"}}, 5);
    auto now = entries({{"a", "1"}}, 9);
    then.front().flags = 1;
    now.front().flags = present;
    return plan_import({file, false, single_pages(now), single_pages(then)}, kMerge).value();
  };
  CHECK(merge("1", 2, 1).changes.at(0).after.value().flags == 2);
  CHECK(merge("1", 2, 1).both.count == 0);
  CHECK(merge("edited", 1, 3).changes.at(0).after.value().flags == 3);
  CHECK(merge("edited", 1, 3).both.count == 0);
  CHECK(merge("1", 2, 3).both.count == 1);
}

TEST_CASE("an import fails if a state that it needs cannot be read") {
  const KeySet file{"app/", {{"a", "1"}}, 5};
  const ReadPage stored = single_pages(entries({{"a", "2"}}, 9));
  const ReadPage failing = [] { return invalid("cannot be read"); };
  CHECK_FALSE(plan_import({file, false, failing, stored}, kSet));
  CHECK_FALSE(plan_import({file, false, stored, failing}, kMerge));
  CHECK(plan_import({file, false, stored, failing}, kSet).value().both.count == 1);
}

}  // namespace
}  // namespace holdfast::cli
