#include <string>

#include "cli/keys/key_changes.h"
#include "cli/keys/key_output.h"
#include "cli/output.h"
#include "cli/quoted_text.h"
#include "cli/table.h"
#include "tests/catch.h"

/// Users' keys and values between text of ours.
namespace holdfast::cli {
namespace {

client::KeyValue entry(const std::string& key, const std::string& value, std::uint64_t revision = 1) {
  client::KeyValue result;
  result.key = key;
  result.value = value;
  result.mod_revision = revision;
  return result;
}

TEST_CASE("text stays as it is, and what a terminal would act on is quoted") {
  for (const char* text : {"blue", "two words", "\u00e9\u65e5\U0001F600", "a\tb", "\"x\"", ""})
    CHECK(printable(text) == text);
  CHECK(printable("\x1b[31mred") == "\"\\x1b[31mred\"");
  CHECK(printable("a\nb\r\"\\") == "\"a\\nb\\r\\\"\\\\\"");
  CHECK(printable("\xff") == "\"\\xff\"");
  CHECK(printable("\u202Ex") == "\"\\xe2\\x80\\xaex\"");
  CHECK(one_line("a\n\"b\"\x1b") == "a\\n\"b\"\\x1b");
}

TEST_CASE("texts that differ look different, and are read back as they were") {
  for (const std::string text : {"", " a", "a ", "a\tb", "\"a\"", "a\nb", "a\\nb", "\xff\\xff"}) {
    std::string shown = exact(text);
    if (shown == text) continue;
    std::string_view rest = shown;
    CHECK(take_quoted(rest).value() == text);
    CHECK(rest.empty());
  }
  CHECK(exact("") == "\"\"");
  CHECK(exact("a\\nb") == "a\\nb");
  CHECK(excerpt("\u00e9\u00e9\u00e9", 0, 2) == "\u00e9\u00e9...");
  CHECK(excerpt("\u00e9\u00e9\u00e9", 2, 2) == "...\u00e9\u00e9");
}

TEST_CASE("columns stand below each other, whatever a character takes") {
  Table table({"A", "B"});
  table.add({"\u65e5\u672c", "x"});
  table.add({"e\u0301", "x"});
  table.add({"abcd", "\x1b"});
  CHECK(table.text() == "A     B\n\u65e5\u672c  x\ne\u0301     x\nabcd  \"\\x1b\"\n");
}

TEST_CASE("a difference shows what goes and what comes") {
  const auto changes = changes_between({entry("a", "1", 5), entry("b", "2"), entry("c", "3")},
                                       {entry("a", "9"), entry("b", "2", 7), entry("d", "")});
  REQUIRE(changes.size() == 3);
  CHECK(changes[0].revision == 5);
  CHECK(changes[2].revision == 0);
  CHECK(to_text(changes[0]) + to_text(changes[1]) + to_text(changes[2]) ==
        "- a = 1\n+ a = 9\n- c = 3\n+ d = \"\"\n");
  CHECK(to_json(changes[1]).dump() == R"({"key":"c","before":{"value":"3","lease":""},"after":null})");
}

TEST_CASE("of a text with lines only those that differ are shown") {
  const auto shown = [](const std::string& before, const std::string& after) {
    return to_text(changes_between({entry("a", before)}, {entry("a", after)}).at(0));
  };
  CHECK(shown("1\n2\n3\n4\n5\n6\n7\n", "1\n2\n3\n4\nfive\n6\n7\n") ==
        "  a:\n      ...\n      3\n      4\n-     5\n+     five\n      6\n      7\n");
  CHECK(shown("1\n2\n", "1\n2") == "  a:\n      1\n      2\n-\n");
  CHECK(shown("1\n2", "1") == "  a:\n      1\n-     2\n");
  CHECK(shown("1\n\x1b", "1") == "- a = \"1\\n\\x1b\"\n+ a = 1\n");
}

TEST_CASE("the history says what changed from what to what") {
  client::WatchEvent created{client::WatchEvent::Type::kPut, entry("k", "blue", 5)};
  client::WatchEvent changed{client::WatchEvent::Type::kPut, entry("k", std::string(50, 'x'), 6),
                             entry("k", "blue", 5)};
  client::WatchEvent deleted{client::WatchEvent::Type::kDelete, entry("k", "", 7), entry("k", "-", 6)};
  CHECK(to_text({deleted, changed, created}, Moment()) ==
        "REVISION  TIME  AGE  KEY  CHANGE   FROM  TO\n"
        "7         -     -    k    deleted  -     -\n"
        "6         -     -    k    changed  blue  xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx...\n"
        "5         -     -    k    created  -     blue\n");

  const std::string same(100, 'a');
  changed.entry.value = std::string(same).append("\u00e9x");
  changed.previous->value = std::string(same).append("\u00e8y").append(same);
  CHECK_THAT(
      to_text({changed}, Moment()),
      Catch::Contains("changed  ...aaaaaaaaa\u00e8y" + std::string(29, 'a') + "...  ...aaaaaaaaa\u00e9x\n"));
}

}  // namespace
}  // namespace holdfast::cli
