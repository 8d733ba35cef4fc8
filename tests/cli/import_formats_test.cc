#include <map>
#include <optional>
#include <string>

#include "cli/input_file.h"
#include "cli/keys/import_file.h"
#include "tests/catch.h"
#include "tests/cli/results.h"

/// The files of applications: nested JSON, YAML, TOML, Java properties and dotenv.
namespace holdfast::cli {
namespace {

using Catch::Contains;
using ImportedValues = std::map<std::string, std::string>;

client::Result<ImportFile> import_text(const std::string& name, const std::string& text,
                                       std::optional<FileFormat> format = {}) {
  return parse_import_file(text, name, format);
}
ImportedValues imported(const std::string& name, const std::string& text) {
  return value(import_text(name, text)).keys.values;
}
std::string import_error(const std::string& name, const std::string& text) {
  return message(import_text(name, text));
}
std::string repeat_text(const std::string& text, int count) {
  std::string result;
  for (int i = 0; i < count; ++i) result += text;
  return result;
}

TEST_CASE("the name of a file selects its format in any letter case") {
  for (const char* name : {"app.env", ".env", "dir/.env.production", "APP.ENV", "app.env.local"})
    CHECK(format_by_name(name) == FileFormat::kDotenv);
  for (const char* name : {"a.yaml", "A.YML", ".env.yaml"}) CHECK(format_by_name(name) == FileFormat::kYaml);
  for (const char* name : {"a.json", ".env.json", "-", "a.yaml/b", "a.env.d/b", "a.environment"})
    CHECK(format_by_name(name) == FileFormat::kJson);
  CHECK(format_by_name("Cargo.TOML") == FileFormat::kToml);
  CHECK(format_by_name("a.Properties") == FileFormat::kProperties);
  CHECK(value(import_text("a.toml", "a: 1", FileFormat::kYaml)).keys.values == ImportedValues{{"a", "1"}});
  CHECK_THAT(import_error("a.conf", "a: 1"), Contains("use --format"));
}

TEST_CASE("an export is an export under every name, even if it is damaged") {
  const std::string whole = R"({"prefix":"app/","revision":7,"entries":[{"key":"a","value":"1"}]})";
  for (const char* name : {"a.json", "a.yaml", "a.toml", "a.properties", ".env", "-"}) {
    CAPTURE(name);
    const ImportFile file = value(import_text(name, "// exported\n" + whole));
    CHECK(file.is_export);
    CHECK(file.keys.prefix == "app/");
    CHECK(file.keys.values == ImportedValues{{"a", "1"}});
    for (const char* damaged : {R"({"prefix":"app/","entrys":[]})", R"({"a":1,"entries":{"a":"1"}})",
                                R"({"prefix_base64":"/w=="})", R"({"entries":[{"key":"a","value":1}]})",
                                R"({"prefix":"app/","entries":[{"key":"a","value":"1"},]})"}) {
      CHECK_FALSE(import_text(name, damaged));
    }
  }
  CHECK_THAT(import_error("a.yaml", "prefix: app/\nentries:\n- {key: a, value: b}"),
             Contains("of an export"));
  CHECK(imported("a.yaml", "prefix: /api") == ImportedValues{{"prefix", "/api"}});
  CHECK(imported("a.json", R"({"log":{"prefix":"x"}})") == ImportedValues{{"log/prefix", "x"}});
}

TEST_CASE("nested JSON keeps the spelling of numbers") {
  CHECK(imported("a.json",
                 R"({"a": {"v": 1.10, "big": 123456789012345678901234567890, "z": -0, "e": 1E3}, // note
                               "l": [1.10, "x\n", null, true, {"b": [], "a": {}}], "s": "\u00e9", "n": -5})") ==
        ImportedValues{{"a/v", "1.10"},
                       {"a/big", "123456789012345678901234567890"},
                       {"a/z", "-0"},
                       {"a/e", "1E3"},
                       {"l", R"([1.10,"x\n",null,true,{"b":[],"a":{}}])"},
                       {"s", "\u00e9"},
                       {"n", "-5"}});
  CHECK_THAT(import_error("a.json", "{\n\"a\": 010}"), Contains("not valid JSON: line 2"));
}

TEST_CASE("YAML keeps the spelling of scalars") {
  CHECK(imported("a.yaml",
                 "no: no\nmode: 010\nv: 1.10\nt: 12:30\nq: 'null'\ns: !!str ~\ntext: |\n  a\n  b\n"
                 "l: [no, 010, 1.10, '1', True, ~, -1e3, 1., 99999999999999999999]") ==
        ImportedValues{{"no", "no"},
                       {"mode", "010"},
                       {"v", "1.10"},
                       {"t", "12:30"},
                       {"q", "null"},
                       {"s", "~"},
                       {"text", "a\nb\n"},
                       {"l", R"(["no","010",1.10,"1",true,null,-1e3,"1.",99999999999999999999])"}});
}

TEST_CASE("TOML keeps the digits of floats and writes integers in decimal") {
  CHECK(imported("a.toml",
                 "\"\u00e9\" = 1.10\nn = 0xFF\nm = 1_000\nd = 2024-01-02T03:04:05Z\n[a.b]\n"
                 "l = ['\u00e9', +1_0.50,\n\t-inf, {x=2e3}, true]\n[[s]]\nv = 0.10") ==
        ImportedValues{{"\u00e9", "1.10"},
                       {"n", "255"},
                       {"m", "1000"},
                       {"d", "2024-01-02T03:04:05Z"},
                       {"a/b/l", "[\"\u00e9\",10.50,\"-inf\",{\"x\":2e3},true]"},
                       {"s", R"([{"v":0.10}])"}});
  const std::string dots(20'000, '.');
  CHECK(imported("a.toml", "# " + dots + "\na = \"\\\"" + dots + "\"\nb = '''" + dots + "''''").size() == 2);
}

TEST_CASE("properties are read as Java reads them") {
  CHECK(imported("a.properties",
                 "# c \\\na.b = 1\n! c\nc:2\nd 3\n\ne\nf\\ g\\==x\\\\\nh=a,\\\n   #b\n"
                 "u=\\u00e9\\uD83D\\uDE00\\t\\q # x\nz=\\") ==
        ImportedValues{{"a.b", "1"},
                       {"c", "2"},
                       {"d", "3"},
                       {"e", ""},
                       {"f g=", "x\\"},
                       {"h", "a,#b"},
                       {"u", "\u00e9\U0001F600\tq # x"},
                       {"z", ""}});
  CHECK_THAT(import_error("a.properties", "a=\\\n1\nb=C:\\users"),
             Contains("line 3") && Contains("\\u escape"));
  const KeySet spaced = value(import_text("a.properties", "a=1\nb=2 ")).keys;
  CHECK(spaced.values.at("b") == "2 ");
  CHECK_THAT(spaced.warnings.at(0), Contains("trailing spaces, first on line 2"));
}

TEST_CASE("a duplicate key is an error with its line") {
  for (const auto& [name, text] :
       std::multimap<std::string, std::string>{{"a.json", "{\"a\": 1,\n\"b\": 2,\n\"a\": null\n}"},
                                               {"a.json", "{\"a\": {\"b\": 1},\n\n\"a\": {\"c\": 1}}"},
                                               {"a.json", "{\"a/b\": 1,\n\"a\": {\n\"b\": 2\n}}"},
                                               {"a.json", "{\"l\": [{\"a\": 1,\n\n\"a\": 2}]}"},
                                               {"a.yaml", "a: 1\nb: 2\n'a': 3"},
                                               {"a.yaml", "a/b: 1\na:\n  b: 2"},
                                               {"a.toml", "'a/b' = 1\n[a]\nb = 2"},
                                               {"a.properties", "a=1\n\n\\u0061=2"},
                                               {"a.env", "a=1\n\na=2"}}) {
    CAPTURE(text);
    CHECK_THAT(import_error(name, text), Contains("line 3: a") && Contains("already defined on line 1"));
  }
  CHECK_THAT(import_error("a.toml", "a = 1\n\na = 2"), Contains("line 3") && Contains("redefine"));
}

TEST_CASE("a null or an empty map gives no key") {
  const KeySet keys = value(import_text("a.yaml", "a: {}\nb:\nc: ~\nd: ''\ne: []")).keys;
  CHECK(keys.values == ImportedValues{{"d", ""}, {"e", "[]"}});
  CHECK_THAT(keys.warnings.at(0), Contains("2 null values, such as b on line 2"));
  for (const char* empty : {"", "---\n", "# comment", "{}", "app:\n"})
    CHECK(imported("a.yaml", empty).empty());
}

TEST_CASE("YAML's aliases and merge keys are expanded") {
  CHECK(
      imported(
          "a.yaml",
          "a: &a {x: &n 1, y: 2}\nb: &b {y: 3, z: 4}\nc: {x: 0, <<: [*a, *b]}\nd: [{<<: *b}, *n]\n'<<': 5") ==
      ImportedValues{{"a/x", "1"},
                     {"a/y", "2"},
                     {"b/y", "3"},
                     {"b/z", "4"},
                     {"c/x", "0"},
                     {"c/y", "2"},
                     {"c/z", "4"},
                     {"d", R"([{"y":3,"z":4},1])"},
                     {"<<", "5"}});
}

TEST_CASE("YAML that has no equivalent in keys is rejected with its line") {
  CHECK(imported("a.yaml", "---\n---\na: 1\n---\n").size() == 1);
  for (const auto& [text, error] : ImportedValues{{"a: 1\n---\nb: 2", "2 documents (1: line 1; 2: line 3)"},
                                                  {"- a", "line 1: the top level"},
                                                  {"a: {{ b }}", "line 1: a name cannot be"},
                                                  {"a: !Ref b", "line 1: the tag !Ref"},
                                                  {"a: *b", "line 1: the alias *b has no anchor"},
                                                  {"a: &a [*a]", "line 1: the alias *a is inside"},
                                                  {"a:\n  b:\u00a0c", "line 2: a no-break space"},
                                                  {"<<: 1", "line 1: the value of <<"},
                                                  {"a:\n\tb: 1", "not tabs"},
                                                  {"a: 1\nb: \x01", "not valid YAML: line 2"}}) {
    CHECK_THAT(import_error("a.yaml", text), Contains(error));
  }
}

TEST_CASE("the size and the depth of a nested file are bounded") {
  std::string lists = "a0: &a0 [x]\n";
  std::string maps = "a0: &a0 {}\n";
  std::string chain = "a0: &a0 [x]\n";
  for (int level = 1; level < 100; ++level) {
    const std::string head = "a" + std::to_string(level) + ": &a" + std::to_string(level);
    const std::string alias = "*a" + std::to_string(level - 1);
    lists += head + " [" + alias + ", " + alias + "]\n";
    maps += head + " {x: " + alias + ", y: " + alias + "}\n";
    chain += head + " [" + alias + "]\n";
  }
  const std::string large(100'000, 'x');
  for (const std::string& text :
       {lists, maps, "a: &a " + large + "\nb: [" + repeat_text("*a,", 1000) + "]",
        "a: &a\n  ? " + large + "\n  : 1\nb: {<<: [" + repeat_text("*a,", 1000) + "]}"}) {
    CHECK_THAT(import_error("a.yaml", text), Contains("expands to more than"));
  }
  for (const auto& [name, text] : std::multimap<std::string, std::string>{
           {"a.yaml", chain},
           {"a.yaml", "a: " + std::string(100'000, '[')},
           {"a.json", repeat_text("{\"a\":", 100'000)},
           {"a.toml", "b = '''x''''\n" + repeat_text("a.", 100'000) + "a = 1"},
           {"a.toml", "[" + repeat_text("a.", 40) + "a]\n" + repeat_text("a.", 40) + "a = 1"},
           {"a.toml", "a = " + repeat_text("{a=", 100'000)}}) {
    CHECK_THAT(import_error(name, text), Contains("more than 64 levels"));
  }
  CHECK_THAT(import_error("a.toml", repeat_text("[[a]]\n", 100'001)), Contains("names tables more than"));
  CHECK_THAT(import_error("a.yaml", repeat_text("%TAG ! x\n", 1001)), Contains("%TAG directives"));
  CHECK_THAT(import_error("a.yaml", std::string(9 << 20, 'x')), Contains("larger than 8"));
}

TEST_CASE("only comments may be in another encoding") {
  // Latin-1, GBK, and Shift JIS with a backslash as its second byte.
  for (const std::string word : {"gr\xF6\xDF", "\xC5\xE4\xD6\xC3", "\x95\x5C"}) {
    for (const auto& [name, text] :
         ImportedValues{{"a.yaml", "# " + word + "\na: 1 # " + word},
                        {"a.toml", "# " + word + "\na = 1 # " + word},
                        {"a.env", "# " + word + "\na=1 # " + word},
                        {"a.properties", "! " + word + "\na=1"},
                        {"a.json", "// " + word + "\n{\"a\": /*" + word + "*/ 1}"},
                        {"export", "/*" + word + R"(*/{"entries":[{"key":"a","value":"1"}]})"}}) {
      CHECK(imported(name, text) == ImportedValues{{"a", "1"}});
    }
  }
  for (const auto& [name, text] : ImportedValues{{"a.yaml", "a: | # \xE4\n  # \xE4"},
                                                 {"list.yaml", "# \xE4\na: [\xE4]"},
                                                 {"a.toml", "# \xE4\na = '# \xE4'"},
                                                 {"a.env", "# \xE4\n\xE4=1"},
                                                 {"a.properties", "a=\\\n# \xE4"},
                                                 {"a.json", "// \xE4\n{\"\xE4\": 1}"},
                                                 {"export", "\n{\"prefix\":\"\xE4\",\"entries\":[]}"}}) {
    CHECK_THAT(import_error(name, text), Contains("invalid UTF-8 on line 2, outside a comment"));
  }
  const KeySet mixed = value(import_text("a.env", "a=\u00e9 # \xE4")).keys;
  CHECK(mixed.values.at("a") == "\u00e9");
  CHECK_THAT(mixed.warnings.at(0), Contains("were read as UTF-8"));
}

}  // namespace
}  // namespace holdfast::cli
