#include "cli/render/template.h"

#include <map>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/cli/results.h"
#include "tests/growth.h"

namespace holdfast::cli {
namespace {

using Catch::Contains;

std::string repeated(const std::string& text, std::size_t count) {
  std::string all;
  for (std::size_t i = 0; i < count; ++i) all += text;
  return all;
}

Answers with_keys(std::size_t count, const std::string& content) {
  Answers answers;
  for (std::size_t i = 0; i < count; ++i) answers.keys.emplace("k" + std::to_string(i), content);
  return answers;
}

client::Result<std::string> render(const std::string& text, const Answers& answers = with_keys(2, "a b"),
                                   Syntax syntax = Syntax::kShell) {
  Warnings ignored;
  return Template::parse(text).and_then(
      [&](const Template& parsed) { return parsed.render(answers, syntax, ignored); });
}

/// Renders with the key k0 set to `content`.
client::Result<std::string> render_with(const std::string& content, const std::string& text,
                                        Syntax syntax = Syntax::kShell) {
  return render(text, with_keys(1, content), syntax);
}

TEST_CASE("a template supports Mustache's tags and other delimiters") {
  CHECK(value(render("{{ key k0 }} {{{key k0}}} {{& key k0}}{{! no }} { }}")) == "'a b' a b a b { }}");
  CHECK(value(render("{{=<% %>=}}\n{{x}} <%&key k0%>\n<%={{ }}=%>{{{key k1}}}")) == "{{x}} a b\na b");
  CHECK(value(render("a\n\n {{# keys k }} \n \n{{name}}\n\n  {{/ keys k }}\nb")) == "a\n\n \n0\n\n \n1\n\nb");
}

TEST_CASE("whitespace between the words of a tag is not significant") {
  for (const char* text :
       {R"({{#key "k0"}}{{.}}{{/ key  "k0" }})", "{{#key k0}}{{.}}{{/key \t\r\n k0}}",
        "{{#key  k0}}{{key   k0}}{{/key k0}}{{^key k0}}default{{/key  k0}}",
        "{{#eq ( key  k0 ) 0}}0{{/eq (key k0)  0}}", R"({{^key "a\"  b"  }}0{{/key  "a\"  b"}})"}) {
    CAPTURE(text);
    CHECK(value(render_with("0", text)) == "0");
  }
  for (const char* text : {R"({{#key "a  b"}}{{/key "a b"}})", "{{#key a}}{{/keya}}"})
    CHECK_THAT(message(render(text)), Contains("Unclosed section"));
}

TEST_CASE("bool reads a value as the SDKs do") {
  const std::string text = "{{#bool (key k0)}}T{{/bool (key k0)}}{{^bool (key k0)}}F{{/bool (key k0)}}";
  for (const char* word : {"true", "YES", " on\n", "1"}) CHECK(value(render_with(word, text)) == "T");
  for (const char* word : {"False", "no", "\uFEFFoff\r\n", "0"}) CHECK(value(render_with(word, text)) == "F");
  for (const char* word : {"", "2", "disabled"})
    CHECK_THAT(message(render_with(word, text)), Contains("is not a boolean"));
  CHECK(value(render(text, {})) == "F");
  CHECK(value(render_with(R"({"a":"off"})", "{{#key k0}}{{bool .a}}{{/key k0}}", Syntax::kJson)) == "false");
  CHECK_THAT(message(render("{{bool key k0}}")), Contains("must test one value"));
}

TEST_CASE("a section warns if it uses off only as a condition") {
  const auto warnings_of = [](const std::string& content, const std::string& text) {
    Warnings warnings;
    CHECK(value(Template::parse(text)).render(with_keys(2, content), Syntax::kShell, warnings));
    return std::vector(warnings.begin(), warnings.end());
  };
  CHECK(value(render_with("off", "{{#key k0}}x{{/key k0}}")) == "x");
  CHECK_THAT(warnings_of("off", "{{#key k0}}x{{/key k0}}").at(0), Contains("{{#bool (key k0)}}"));
  CHECK_THAT(warnings_of(R"({"a":"false"})", "{{#key k0}}{{^.a}}x{{/.a}}{{/key k0}}").at(0),
             Contains("{{^bool .a}}"));
  CHECK_THAT(warnings_of(R"({"a":"off"})", "{{#key k0}}{{#.*}}{{#value}}x{{/value}}{{/.*}}{{/key k0}}").at(0),
             Contains("{{#bool value}}"));
  CHECK_THAT(warnings_of("off", "{{#keys k}}{{#key* (key)}}x{{/key* (key)}}{{/keys k}}").at(0),
             Contains("{{#bool .}} inside {{#key* (key)}}"));
  CHECK(warnings_of("No", "{{#keys k}}{{#value}}x{{/value}}{{/keys k}}").size() == 1);
  CHECK(warnings_of("off", "{{#key k0}}gzip {{.}};{{/key k0}}{{^key k0}}gzip on;{{/key k0}}").empty());
  for (const char* word : {"on", "false", "text"})
    CHECK(warnings_of(word, "{{#key k0}}x{{/key k0}}").empty());
}

TEST_CASE("a syntax error in a template is reported with its line") {
  CHECK_THAT(message(render("\n{{/a}}")), Contains("line 2: Unopened section"));
  CHECK_THAT(message(render("{{!\n}}{{#key a}}\n")), Contains("line 2: Unclosed section"));
  CHECK_THAT(message(render("{{{key a}}")), Contains("line 1: Unclosed tag"));
  for (const char* tag : {"{{=}}", "{{==}}", "{{=a=}}", "{{=a b}}", "{{=a b c=}}"}) {
    CHECK_THAT(message(render(tag)), Contains("Invalid set delimiter tag"));
  }
}

TEST_CASE("sections can be nested 32 levels deep") {
  const auto nested = [](std::size_t depth) {
    return repeated("{{#key k0}}", depth) + "x" + repeated("{{/key k0}}", depth);
  };
  CHECK(value(render(nested(32))) == "x");
  CHECK_THAT(message(render(nested(33))), Contains("more than 32 levels"));
}

TEST_CASE("a template is parsed and rendered in linear time") {
  const auto tags = [](std::size_t count) {
    return [text = repeated("{{#key k0}} {{.}}\n{{/key k0}}", count)] { REQUIRE(render(text)); };
  };
  CHECK(test::growth(tags, 300) < test::kLinearGrowth);
  const auto empty_values = [](std::size_t count) {
    return [answers = with_keys(count, "")] {
      REQUIRE(render("{{#keys k}}{{value}}{{^keys k}}{{/keys k}}{{/keys k}}", answers));
    };
  };
  CHECK(test::growth(empty_values, 2000) < test::kLinearGrowth);
}

TEST_CASE("a key that is false or 0 hides its section, unless the section prints the key") {
  const std::string on_or_off = "{{#key k0}}on{{/key k0}}{{^key k0}}off{{/key k0}}";
  for (const char* content :
       {"false", "False", "FALSE\n", "0", "", " \tfalse \r\n", "\uFEFFfalse", "\uFEFF 0\r\n"}) {
    CHECK(value(render_with(content, on_or_off)) == "off");
  }
  for (const char* content : {"true", "\uFEFFtrue", "falsehood", "10"})
    CHECK(value(render_with(content, on_or_off)) == "on");
  for (const auto& [text, expected] : std::map<std::string, std::string>{
           {"{{#key k0}}{{.}}{{/key k0}}{{^key k0}}true{{/key k0}}", "false"},
           {"{{^key k0}}true{{/key k0}}a{{key k0}}b{{#key k0}}{{{.}}}{{/key k0}}", "afalsebfalse"},
           {"{{#key k0}}{{key k0}}{{/key k0}}", "false"},
           {"{{#key k0}}{{.}}{{/key k0}} {{^key k0}}off{{/key k0}}{{#key k0}}on{{/key k0}}", "false off"},
           {"{{#key k0}}{{#keys k}}{{#name}}{{.}}{{/name}}{{/keys k}}{{/key k0}}", ""},
           {"{{#key k0}}{{#eq . \"false\"}}{{.}}{{/eq . \"false\"}}{{/key k0}}", "false"},
           {"{{#keys k}}{{#name}}n{{/name}}{{#value}}v{{/value}}{{/keys k}}", "n"}}) {
    CAPTURE(text);
    CHECK(value(render_with("false", text)) == expected);
  }
}

TEST_CASE("a path selects part of a JSON value") {
  const std::string json =
      "\xEF\xBB\xBF"
      R"({"db": {"host": "h\u00fc", "port": 1.10}, "a.b": 1, "tls": true, "off": false, "none": null,)"
      R"( "empty": [ ], "list": [{"n": "x"}, {}], "text": "[1]"})"
      "\r\n";
  for (const auto& [text, expected] : std::map<std::string, std::string>{
           {"[{{.db.host}}, {{.db.port}}, {{.a.b}}, {{.off}}]", "[\"h\u00fc\", 1.10, 1, false]"},
           {"{{#.db}}{{.port}}{{/.db}} {{#.tls}}{{.a.b}}{{/.tls}} {{.list.0.n}}", "1.10 1 \"x\""},
           {"{{#.off}}a{{/.off}}{{#.none}}b{{/.none}}{{#.empty}}c{{/.empty}}{{#.text.0}}d{{/.text.0}}-", "-"},
           {"{{#.off}}{{.}}{{/.off}}{{^.off}}true{{/.off}}", "false"},
           {"{{#.list}}{{index}}{{#.n}}{{{.}}}{{/.n}}{{#.tls}}!{{/.tls}}{{/.list}}", "0x1"},
           {"{{#.db.*}}{{{name}}}={{{value}}};{{/.db.*}}", "host=h\u00fc;port=1.10;"},
           {"{{{.list}}}", R"([{"n": "x"}, {}])"}}) {
    CAPTURE(text);
    CHECK(value(render_with(json, "{{#key k0}}" + text + "{{/key k0}}", Syntax::kJson)) == expected);
  }
  CHECK(value(render_with("[1, 2]", "{{#keys k}}{{#value.*}}{{.}}{{/value.*}}{{/keys k}}")) == "12");
}

TEST_CASE("a value that is not the expected JSON is an error that names the key") {
  const std::string text = "{{#keys k}}{{value.a}}{{/keys k}}";
  CHECK_THAT(message(render_with("{}", text)),
             Contains("{{value.a}} of the key k0") && Contains("not exist"));
  CHECK_THAT(message(render_with("{\"a\": 1", text)), Contains("key k0") && Contains("not valid JSON"));
  CHECK_THAT(message(render_with("a=1", "{{#key k0}}{{#.a}}{{/.a}}{{/key k0}}")),
             Contains("{{.a}} in {{key k0}}") && Contains("not a JSON object"));
  CHECK_THAT(message(render_with(repeated("[", 100'000), text)), Contains("64 levels"));
  CHECK_THAT(
      message(render_with("[" + repeated("0,", 100'000) + "0]", "{{#key k0}}{{#.*}}{{/.*}}{{/key k0}}")),
      Contains("more than 100000 items"));
  CHECK_THAT(message(render("{{.a}}")), Contains("is unknown"));
}

TEST_CASE("a mistake in a comparison or a computed name is reported at startup") {
  for (const auto& [text, expected] :
       std::map<std::string, std::string>{{"{{eq 1}}", "must compare two values"},
                                          {"{{eq (key a) prod}}", "put literal text in double quotes"},
                                          {"{{eq (keys a) 1}}", "is a list"},
                                          {"{{key* (key a}}", "closing ) is missing"},
                                          {"{{key* (key* (key a))}}", "nested parentheses"},
                                          {"{{service a health=well}}", "cannot filter by health=well"}}) {
    CHECK_THAT(message(Template::parse(text)), Contains(expected));
  }
}

TEST_CASE("computed names are discovered one level at a time, and only in sections that are rendered") {
  const Template parsed =
      value(Template::parse("{{#key k0}}{{#key* \"a/\" .}}{{key* .}}{{/key* \"a/\" .}}{{^key* \"a/\" "
                            ".}}{{key* \"b\"}}{{/key* \"a/\" .}}"
                            "{{/key k0}}"));
  Answers answers{.keys = {{"k0", "x"}, {"a/x", "c"}}};
  CHECK(parsed.queries({}) == Queries{{Query::Kind::kKey, "k0"}});
  for (const std::size_t count : {1U, 2U, 3U, 3U}) {
    answers.queries = parsed.queries(answers);
    CHECK(answers.queries.size() == count);
  }
  CHECK(answers.queries.contains({Query::Kind::kKey, "c"}));
  CHECK_THAT(message(render("{{#keys k}}{{key* key}}{{/keys k}}", with_keys(4001, ""))),
             Contains("more than 4000 services and keys"));
}

TEST_CASE("an instance that a proxy would reject is skipped with a warning") {
  Answers answers;
  std::vector<client::Instance>& instances = answers.services["web"].routable;
  instances = {{.id = "a", .address = "127.0.0.3:81", .port = 1, .weight = 1000},
               {.id = "b", .address = "h\n", .port = 1},
               {.id = "c", .address = "h x", .port = 1},
               {.id = "d", .address = "h"},
               {.id = "e", .address = "::1", .port = 1, .weight = 100}};
  const std::string text =
      "{{#service web}}{{{endpoint}}} {{proxy_weight}}{{/service web}}{{^service web}}none{{/service web}}";
  Warnings warnings;
  CHECK(value(value(Template::parse(text)).render(answers, Syntax::kNginx, warnings)) == "[::1]:1 100");
  REQUIRE(warnings.size() == 4);
  CHECK(*warnings.begin() == "service web: skipping the instance a: its address 127.0.0.3:81 is invalid");
  CHECK(value(render("{{#service web}}{{id}}{{#port}}={{{endpoint}}}{{/port}}{{/service web}}", answers)) ==
        "de=[::1]:1");
  instances.pop_back();
  CHECK(value(render(text, answers)) == "none");
}

/// Replaces the X in a script with a value that needs quotes.
client::Result<std::string> render_script(std::string script, Syntax syntax = Syntax::kShell,
                                          const std::string& content = "a b") {
  return render_with(content, script.replace(script.find('X'), 1, "{{key k0}}"), syntax);
}

TEST_CASE("a position in a script whose quoting is not certain is rejected") {
  for (const char* script :
       {R"sh(a="$(case b in *) echo X;; esac)")sh", R"sh(a=$(case b in (c) :;; *) echo X;; esac))sh",
        R"sh(a="$(case b in c) case d in e) :;; esac;; *) echo X;; esac)")sh",
        R"sh(a="$(case b in c) echo esac;; *) echo X;; esac)")sh",
        R"sh(a="$(if b; then case c in *) echo X;; esac; fi)")sh", "a=\"$(ca\\\nse b in *) echo X;; esac)\"",
        "a=\"$\\\n(echo X)\"", "cat <\\\n<E\nX\nE", "a=$[X]", "a[X]=1", "a=([X]=1)", "((X))", "cat <(a)#X",
        R"sh(a=$'\'' X)sh", R"sh(a="${b:-'}" X)sh", R"sh(a="${b:-"}"X}")sh"}) {
    CAPTURE(script);
    CHECK_THAT(message(render_script(script)), Contains("{{key k0}}"));
  }
}

TEST_CASE("a value after a complete shell construct is quoted") {
  for (const std::string before : {R"sh(a="$(case b in c) echo "d";; (e|f) :;; esac)" b=)sh",
                                   "a=$(case b in\n*) :\nesac\n) b=", "case a in b) echo ", "a[1]=", "a=[",
                                   "[ a = ", "a=$$", R"sh(a="${b:-'c'}" d=)sh", "(a) # it's\nb="}) {
    CHECK(value(render_script(before + "X")) == before + "'a b'");
  }
}

TEST_CASE("a value that systemd would misread in an env file is rejected") {
  for (const char* line : {"A=b/X", "A=b\"X\"", "A=b'X'", "X=1", "A=\\bX"}) {
    CAPTURE(line);
    CHECK_THAT(message(render_script(line, Syntax::kEnv, "\nADMIN=yes\n")),
               Contains("systemd ignores quotes"));
    CHECK(render_script(line, Syntax::kShell, "\nADMIN=yes\n"));
  }
  CHECK_THAT(message(render_script("A=b\"X\"", Syntax::kEnv, "$")), Contains("quotes that systemd ignores"));
  CHECK_THAT(message(render_script("# X", Syntax::kEnv, "a\\")), Contains("ends with a backslash"));
}

}  // namespace
}  // namespace holdfast::cli
