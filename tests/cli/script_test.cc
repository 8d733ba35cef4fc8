#include "cli/keys/script.h"

#include <string>
#include <variant>

#include "cli/input_file.h"
#include "cli/keys/key_output.h"
#include "cli/output.h"
#include "tests/catch.h"

namespace holdfast::cli {
namespace {

using Catch::Contains;
using client::Compare;

constexpr const char* kScript = R"(# the colour changes, unless somebody is at it
if value app/color = blue
if mod app/size = 12
if missing app/lock
if lock deploy held with 42
then
  put app/color green
  del app/old --prefix   # all of them
  get app/size
else
  get app/color
)";

client::Transaction read(const std::string& text) {
  INFO(text);
  const auto script = decode_text(text).and_then(parse_script);
  if (!script) FAIL(script.error().message);
  return *script;
}

std::string refused(const std::string& text) {
  INFO(text);
  const auto script = decode_text(text).and_then(parse_script);
  REQUIRE_FALSE(script.has_value());
  return script.error().message;
}

/// Everything that a transaction asks for.
std::string describe(const client::Transaction& transaction) {
  std::string text;
  for (const Compare& one : transaction.compares) {
    text += "if " + one.key + (one.prefix ? "*" : "") + " " + std::to_string(static_cast<int>(one.of)) +
            std::string("=!<>").substr(static_cast<std::size_t>(one.is), 1) + std::to_string(one.number) +
            one.value + "\n";
  }
  for (const auto* steps : {&transaction.then, &transaction.otherwise}) {
    text += "--\n";
    for (const client::Step& step : *steps) {
      if (const auto* put = std::get_if<client::PutStep>(&step)) {
        text += "put " + put->key + "=" + put->value + " " + lease_text(put->lease) +
                (put->previous ? "prev" : "");
      } else if (const auto* del = std::get_if<client::DeleteStep>(&step)) {
        text += "del " + del->key + (del->prefix ? "*" : "") + (del->previous ? "prev" : "");
      } else {
        const auto& get = std::get<client::GetStep>(step);
        text += "get " + get.key + (get.options.prefix ? "*" : "") + std::to_string(get.options.limit) + "@" +
                std::to_string(get.options.revision);
      }
      text += "\n";
    }
  }
  return text;
}

std::string replaced(std::string text, const std::string& what, const std::string& by) {
  for (std::size_t at = text.find(what); at != std::string::npos; at = text.find(what, at + by.size())) {
    text.replace(at, what.size(), by);
  }
  return text;
}

std::string utf16(const std::string& ascii) {
  std::string text = "\xFF\xFE";
  for (const char letter : ascii) text += {letter, '\0'};
  return text;
}

TEST_CASE("a script is comparisons and two lists of steps") {
  CHECK(describe(read(kScript)) ==
        "if app/color 0=0blue\n"
        "if app/size 3=12\n"
        "if app/lock 1=0\n"
        "if deploy 5=42\n"
        "--\n"
        "put app/color=green \n"
        "del app/old*\n"
        "get app/size0@0\n"
        "--\n"
        "get app/color0@0\n");
  CHECK(describe(read("if exists a\nif create b > 3\nif version c != 1\nif lease d = aa --prefix\nif lock e "
                      "free\nelse\nget f")) ==
        "if a 1>0\nif b 2>3\nif c 1!1\nif d* 4=170\nif e 5=0\n--\n--\nget f0@0\n");
}

TEST_CASE("steps need no comparison, and take their options anywhere") {
  CHECK(
      describe(read(
          "put --lease 00000000000000aa a 1 --prev\nget --limit 3 a/ --prefix --revision 7\ndel b --prev")) ==
      "--\nput a=1 00000000000000aaprev\nget a/*3@7\ndel bprev\n--\n");
}

TEST_CASE("a script means the same however it was saved") {
  const std::string expected = describe(read(kScript));
  const std::string script = kScript;
  CHECK(describe(read("\xEF\xBB\xBF" + script)) == expected);
  CHECK(describe(read(replaced(script, "\n", "\r\n"))) == expected);
  CHECK(describe(read(replaced(script, "\n", "  \t\n"))) == expected);
  CHECK(describe(read(replaced(script, "  ", "\t"))) == expected);
  CHECK(describe(read(replaced(script, " ", "\u00A0"))) == expected);
  CHECK(describe(read(replaced(script, "\n", "\n\n"))) == expected);
  CHECK(describe(read(script.substr(0, script.size() - 1))) == expected);
  CHECK(describe(read(replaced(replaced(script, "if ", "IF "), "put", "Put"))) == expected);
  CHECK(describe(read(utf16(script))) == expected);
}

TEST_CASE("quotes hold blanks, line ends and bytes") {
  const auto value = [](const std::string& text) {
    return std::get<client::PutStep>(read("put k " + text).then.front()).value;
  };
  CHECK(value("\"two words\"") == "two words");
  CHECK(value(R"("a\n\t\"\\\x00\xfF")") == std::string("a\n\t\"\\\0\xff", 7));
  CHECK(value("'as \\n it \"is\"'") == "as \\n it \"is\"");
  CHECK(value("'{\n  \"a\": 1\n}'") == "{\n  \"a\": 1\n}");
  CHECK(value("{\"a\":1}") == "{\"a\":1}");
  CHECK(value("\"\"").empty());
  CHECK(value("'--prev'") == "--prev");
  CHECK(value("a#b # c") == "a#b");
}

TEST_CASE("a mistake is named with its line and what would be right") {
  CHECK_THAT(refused("\n\nput a"), Contains("line 3: ") && Contains("put KEY VALUE") && Contains("#"));
  CHECK_THAT(refused("put motto hello world"), Contains("\"world\"") && Contains("Quote text"));
  CHECK_THAT(refused("put a 1 --prefix"),
             Contains("--prefix is not a valid option") && Contains("put KEY VALUE"));
  CHECK_THAT(refused("put a 1 --lease"), Contains("--lease ID"));
  CHECK_THAT(refused("put a 1 --lease xyz"), Contains("xyz") && Contains("16 hexadecimal"));
  CHECK_THAT(refused("set a 1"), Contains("\"set\"") && Contains("put, del or get"));
  CHECK_THAT(refused("if app/color = blue\nthen\nget a"), Contains("if value KEY = VALUE"));
  CHECK_THAT(refused("if value a is blue\nthen"), Contains("\"is\"") && Contains("=, !=, < or >"));
  CHECK_THAT(refused("if value a=blue\nthen"), Contains("line 1: ") && Contains("KEY = VALUE"));
  CHECK_THAT(refused("if mod a = new\nthen"), Contains("\"new\" is not a whole number"));
  CHECK_THAT(refused("if lock a held by 3\nthen"), Contains("held with TOKEN"));
  CHECK_THAT(refused("if missing a\nput a 1"), Contains("line 2: ") && Contains("missing \"then\""));
  CHECK_THAT(refused("put a 1\nif missing a"),
             Contains("line 2: ") && Contains("comparisons must come before"));
  CHECK_THAT(refused("if missing a\nthen\nput a 1\nelse\nelse"), Contains("line 5: "));
  CHECK_THAT(refused("then\nput a 1"), Contains("needs a comparison"));
  CHECK_THAT(refused("put a 'x\n\n"), Contains("line 1: ") && Contains("closing '"));
  CHECK_THAT(refused("get a\nput a \"x"), Contains("line 2: ") && Contains("closing \""));
  CHECK_THAT(refused("put a \"C:\\temp\\dir\""), Contains("single quotes"));
  CHECK_THAT(refused("put a \u201Cgreen\u201D"), Contains("\u201C"));
  CHECK_THAT(refused("put a \"x\"y"), Contains("missing space"));
  CHECK_THAT(refused("put a b \x1b[31m"), Contains("\\x1b"));
  CHECK_THAT(refused("# nothing\n"), Contains("the transaction is empty"));
  CHECK_THAT(refused("get a\nput a \xe4"), Contains("line 2") && Contains("UTF-8"));
}

TEST_CASE("a result says for each step what came of it") {
  const client::Transaction asked =
      read("if exists a\nthen\nput a \"1\\n\" --prev\ndel b/ --prefix --prev\nget c\nelse\nget a");
  client::KeyValue entry;
  entry.key = "b/1";
  entry.value = "x";
  client::TransactionResult result{14, true, std::vector<client::StepResult>(3)};
  result.steps[0].found.entries = {entry};
  result.steps[1].deleted = 1;
  result.steps[1].found.entries = {entry};
  CHECK(to_text(asked, result) ==
        "then  (revision 14)\n"
        "put a = \"1\\n\"  (was x)\n"
        "del b/  (1 deleted)\n"
        "  was b/1 = x\n"
        "get c  (not found)\n");
  result = {14, false, std::vector<client::StepResult>(1)};
  result.steps[0].found.entries = {entry};
  result.steps[0].found.count = 1;
  CHECK(to_text(asked, result) == "else  (revision 14)\nb/1 = x\n");
  CHECK(
      to_json(asked, result)
          .dump()
          .starts_with(
              R"({"revision":14,"succeeded":false,"steps":[{"type":"get","key":"a","revision":0,"count":1)"));
}

}  // namespace
}  // namespace holdfast::cli
