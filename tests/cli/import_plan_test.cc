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
  const ImportPlan plan = plan_import({keys, has_file_contents, now, exported ? &then : nullptr}, rules);
  Found found;
  for (const client::KeyValue& entry : plan.result) found.result.emplace(entry.key.substr(4), entry.value);
  for (const ChangedByBoth& key : plan.both) found.both.push_back(key.key);
  found.left_out = plan.left_out;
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
  const ImportPlan merged = plan_import({file, false, now, &then}, kMergeAndDelete);
  CHECK(merged.both.empty());
  CHECK(merged.skipped.size() == 2);
  REQUIRE(merged.result.size() == 2);
  CHECK(merged.result.back().value == "2");
}

TEST_CASE("a merge writes flags only if they were edited in the file") {
  const auto merge = [](const std::string& value, std::uint64_t in_file, std::uint64_t present) {
    KeySet file{"app/", {{"a", value}}, 5};
    file.flags = {{"a", in_file}};
    auto then = entries({{"a", "1"}}, 5);
    auto now = entries({{"a", "1"}}, 9);
    then.front().flags = 1;
    now.front().flags = present;
    return plan_import({file, false, now, &then}, kMerge);
  };
  CHECK(merge("1", 2, 1).result.front().flags == 2);
  CHECK(merge("1", 2, 1).both.empty());
  CHECK(merge("edited", 1, 3).result.front().flags == 3);
  CHECK(merge("edited", 1, 3).both.empty());
  CHECK(merge("1", 2, 3).both.size() == 1);
}

}  // namespace
}  // namespace holdfast::cli
