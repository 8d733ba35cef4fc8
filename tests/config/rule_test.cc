#include "config/rule.h"

#include <string>

#include "base/random.h"
#include "config/rule_table.h"
#include "tests/catch.h"

namespace holdfast::config {
namespace {

using Type = Rule::Type;
using Values = std::initializer_list<std::string>;

void check_values(const Rule& rule, Values accepted, Values rejected) {
  REQUIRE(check_rule(rule));
  for (const std::string& value : accepted) CHECK(find_violation(rule, value).value_or(value) == value);
  for (const std::string& value : rejected) {
    INFO(value.substr(0, 80));
    CHECK(find_violation(rule, value));
  }
}

std::string nested_json(std::size_t depth) { return std::string(depth, '[') + std::string(depth, ']'); }

const Rule kNoDelete{.no_delete = true};

}  // namespace

TEST_CASE("a scalar rule accepts only what every SDK can read") {
  check_values({Type::kInt},
               {"0", "-0", "+7", "010", " 42\r\n",
                "\xEF\xBB\xBF"
                "1",
                "-9007199254740991"},
               {"", " ", "1.0", "1e3", "0x10", "1_000", "+-1", "9007199254740992", std::string(65, '0')});
  check_values({Type::kNumber}, {"1", "-.5", "1.", "+2.5E-3"},
               {"nan", "inf", "1e999", "1e-320", "1,5", "0x1p3"});
  check_values({Type::kBool}, {"true", "No", "ON\n", "0"}, {"", "y", "2", "truee"});
  check_values({Type::kDuration}, {"0", "1.5", "500ms", "1d2h3m4s5ms"},
               {"-1s", "-0s", "1us", "0.1ms", "1s1m", "1 s", "9000000001s"});
}

TEST_CASE("the bounds of a rule are inclusive, and compare values instead of texts") {
  check_values({Type::kInt, "-2", "10"}, {"-2", "9", "+010"}, {"-3", "11"});
  check_values({Type::kNumber, "0.1", ""}, {"1e-1", "1e300"}, {"0.09"});
  check_values({Type::kDuration, "", "1m"}, {"60", "59999ms"}, {"60001ms", "1h"});
}

TEST_CASE("an enum is compared exactly, and a padded value gets its own explanation") {
  const Rule rule{Type::kEnum, "", "", {"info", ""}};
  check_values(rule, {"info", ""}, {"Info", "inf"});
  CHECK_THAT(find_violation(rule, "info\n").value(), Catch::Contains("newline"));
}

TEST_CASE("JSON must be strict, and has a bounded size and depth") {
  const std::string largest = '"' + std::string(Rule::kMaxJsonBytes - 2, 'x') + '"';
  check_values({Type::kJson}, {"{}", "null", "[1, {\"a\": \"\\u00e9\"}]\n", nested_json(64), largest},
               {"", "{", "[1,]", "{} {}", "// c\n{}", "NaN", "1e999", "\"\xff\"", "\xEF\xBB\xBF{}",
                std::string("{}\0x", 4), nested_json(65), std::string(200'000, '['), largest + " "});
  CHECK(find_violation({Type::kJson}, "{\n\"a\": secret}") == "is not valid JSON at line 2, byte 8");
}

TEST_CASE("a rule that is contradictory or restricts nothing is invalid") {
  for (const Rule& rule : {Rule{}, Rule{Type::kBool, "0"}, Rule{Type::kInt, "1.5"},
                           Rule{Type::kInt, "2", "1"}, Rule{Type::kEnum}, Rule{Type::kInt, "", "", {"1"}},
                           Rule{Type(7)}, Rule{Type::kEnum, "", "", {"\xff"}}})
    CHECK(check_rule(rule).error().code == Errc::kInvalidArgument);
}

TEST_CASE("a violation names the key and the rule, but not the value") {
  RuleTable table;
  REQUIRE(table.set(KeyRange::prefix("shop/"), {Type::kInt, "1", "64"}));
  const Error error = table.check_value("shop/workers", "65").error();
  CHECK((error.code == Errc::kInvalidArgument && error.reason == Reason::kRuleViolated));
  CHECK(
      error.message ==
      "the value of key \"shop/workers\" is above the maximum; the rule for keys:shop/ is int from 1 to 64");
}

TEST_CASE("the scopes of rules must be nested or separate, to a bounded depth") {
  RuleTable table;
  REQUIRE(table.set({"b", "d"}, kNoDelete));
  for (const KeyRange& scope : {KeyRange{"a", "c"}, KeyRange{"c", "e"}, KeyRange{"c", ""}})
    CHECK(table.set(scope, kNoDelete).error().code == Errc::kInvalidArgument);
  for (std::size_t depth = 1; depth < RuleTable::kMaxNesting; ++depth)
    REQUIRE(table.set(KeyRange::prefix(std::string(depth, 'c')), kNoDelete));
  CHECK(table.set(KeyRange::prefix(""), kNoDelete).error().code == Errc::kLimitExceeded);
  CHECK(table.all().size() == RuleTable::kMaxNesting);
  CHECK(table.set({"b", "d"}, {Type::kInt}));
  CHECK_FALSE(table.protects("b"));
  CHECK(table.remove({"b", "c"}).error().code == Errc::kKeyNotFound);
}

TEST_CASE("the number and the total size of rules are limited") {
  RuleTable table;
  const bool is_large = GENERATE(false, true);
  const Rule rule{Type::kEnum, "", "", std::vector(is_large ? 64 : 1, std::string(is_large ? 1000 : 1, 'v'))};
  const std::size_t count = is_large ? RuleTable::kMaxBytes / 64'530 : RuleTable::kMaxRules;
  for (std::size_t i = 0; i < count; ++i) table.rows().load({KeyRange::one(std::to_string(i))}, rule);
  REQUIRE(table.rebuild());
  CHECK(table.set(KeyRange::one("0"), rule));
  static_cast<void>(table.set(KeyRange::one("a"), rule));
  CHECK(table.set(KeyRange::one("b"), rule).error().code == Errc::kLimitExceeded);
}

TEST_CASE("the index of the rules agrees with a scan of all rules") {
  Random random(GENERATE(1U, 2U, 3U));
  const auto any_key = [&random] {
    std::string key;
    for (auto length = random.below(4); length > 0; --length) key += static_cast<char>('a' + random.below(3));
    return key;
  };
  const auto any_range = [&] {
    if (random.chance(30)) return KeyRange{any_key(), any_key()};
    return random.chance(50) ? KeyRange::one(any_key()) : KeyRange::prefix(any_key());
  };
  RuleTable table;
  for (int step = 0; step < 3000; ++step) {
    if (const KeyRange scope = any_range(); random.chance(70)) {
      static_cast<void>(table.remove(scope));
    } else if (check_rule_scope(scope)) {
      static_cast<void>(
          table.set(scope, {Type::kInt, std::to_string(random.below(9)), "", {}, random.chance(20)}));
    }
    const std::string key = any_key();
    const std::string value = std::to_string(random.below(9));
    const KeyRange range = any_range();
    bool may_put = true;
    bool may_delete = true;
    for (const auto& [scope, rule] : table.all()) {
      may_put &= !scope.contains(key) || value >= rule.min;
      const std::string& first = std::max(scope.begin, range.begin);
      may_delete &= !rule.no_delete || !scope.contains(first) || !range.contains(first);
    }
    REQUIRE(table.check_value(key, value).has_value() == may_put);
    REQUIRE(table.check_delete(range).has_value() == may_delete);
  }
}

}  // namespace holdfast::config
