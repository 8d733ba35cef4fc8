#include <map>
#include <string>

#include "cli/keys/import_file.h"
#include "tests/catch.h"
#include "tests/cli/results.h"

/// YAML and properties files with several documents.
namespace holdfast::cli {
namespace {

using Catch::Contains;
using SelectedValues = std::map<std::string, std::string>;

client::Result<KeySet> select_from(const char* name, const std::string& text,
                                   const DocumentSelection& selection = {}) {
  return parse_import_file(text, name, {}, selection).map([](const ImportFile& file) { return file.keys; });
}
KeySet with_profile(const char* name, const std::string& text, const std::string& profile) {
  return value(select_from(name, text, {.profiles = {profile}}));
}

TEST_CASE("a profile selects its documents and those without a condition") {
  const std::string text =
      "a: 1\nb: 1\n---\nspring: {config: {activate: {on-profile: dev}}}\na: 2\nb: 2\n---\n"
      "spring.profiles: prod\na: 3\n---\nb: 4";
  CHECK(with_profile("a.yaml", text, "dev").values == SelectedValues{{"a", "2"}, {"b", "4"}});
  CHECK(with_profile("a.yaml", text, "prod").values == SelectedValues{{"a", "3"}, {"b", "4"}});
  CHECK(with_profile("a.yaml", text, "default").values == SelectedValues{{"a", "1"}, {"b", "4"}});
  CHECK(with_profile("a.yaml", text, "default").warnings.empty());
  CHECK_THAT(with_profile("a.yaml", text, "prd").warnings.at(0), Contains("does not mention --profile prd"));
  CHECK(value(select_from("a.yaml", text, {.numbers = {3, 2}})).values ==
        SelectedValues{{"a", "3"}, {"b", "2"}});
  CHECK_THAT(message(select_from("a.yaml", text)),
             Contains("2: line 4, profile dev") && Contains("--profile"));
  CHECK_THAT(message(select_from("a.yaml", text, {.numbers = {5}})), Contains("--document 5 does not exist"));
}

TEST_CASE("a document's condition is a list of profile expressions") {
  const auto select = [](const std::string& condition) {
    return select_from("a.yaml", "a: 1\n---\nb: 1\nspring.config.activate.onProfile: " + condition,
                       {.profiles = {"prod", "eu"}});
  };
  for (const char* condition :
       {"dev, eu", "[dev, prod]", "'!dev'", "prod & (us | eu) & !dev", "a|b|eu", "''"})
    CHECK(value(select(condition)).values.contains("b"));
  for (const char* condition : {"default", "PROD", "['!eu', dev]", "prod & us", "'!(us | eu)'"})
    CHECK_FALSE(value(select(condition)).values.contains("b"));
  for (const char* condition : {"a & b | c", "(a", "a)", "a &", "a !b"})
    CHECK_THAT(message(select(condition)), Contains("line 3") && Contains("malformed"));
  CHECK_THAT(message(select(std::string(100'000, '('))), Contains("at most 64 levels"));
}

TEST_CASE("groups and includes activate further profiles") {
  for (const std::string head :
       {"spring.profiles.group: {prod: [x], x: 'prod,db'}", "spring.profiles.include: db",
        "spring.profiles: prod\nspring.profiles.include: [db]"})
    CHECK(with_profile("a.yaml", head + "\n---\nspring.profiles: db\na: 1", "prod").values.contains("a"));
  for (const std::string head : {"spring.profiles.group.dev: db", "spring.profiles.active: db"})
    CHECK_FALSE(
        with_profile("a.yaml", head + "\n---\nspring.profiles: db\na: 1", "prod").values.contains("a"));
}

TEST_CASE("a document for a cloud platform is skipped with a warning") {
  const KeySet keys = with_profile(
      "a.yaml", "a: 1\n---\nspring.config.activate.on-cloud-platform: kubernetes\na: 2", "default");
  CHECK(keys.values.at("a") == "1");
  CHECK_THAT(keys.warnings.at(0), Contains("--document"));
}

TEST_CASE("a later document replaces a whole list, and a name in any spelling") {
  CHECK(with_profile("a.yaml",
                     "l: [1, 2]\nm: {max-size: 1, b: 1}\nn: 1\n---\nl: [3]\nm.maxSize: 2\nn:", "default")
            .values == SelectedValues{{"l", "[3]"}, {"m/b", "1"}, {"m.maxSize", "2"}});
  CHECK(with_profile("a.properties", "l[0].a=1\nl[1].a=2\nk[0]=1\nm[a-b]=1\n!---\nl[0].b=3\nk=4,5\nm[ab]=2",
                     "default")
            .values == SelectedValues{{"l[0].b", "3"}, {"k", "4,5"}, {"m[a-b]", "1"}, {"m[ab]", "2"}});
}

TEST_CASE("without a selection, all documents of a properties file are imported") {
  const KeySet keys = value(select_from("a.properties", "a=1\n#---\nspring.profiles=dev\nb=2"));
  CHECK(keys.values == SelectedValues{{"a", "1"}, {"b", "2"}, {"spring.profiles", "dev"}});
  CHECK_THAT(keys.warnings.at(0), Contains("profile dev") && Contains("--profile"));
  CHECK(value(select_from("a.properties", "a=1\n#---\nb=2")).warnings.empty());
  CHECK_THAT(message(select_from("a.properties", "a=1\n#---\na=2")),
             Contains("several define a") && Contains("--profile"));
}

TEST_CASE("a separator in properties follows Spring's rules") {
  for (const std::string separator : {"#---", "!--- ", "# c\n\n#---", "# c\n!---", "#---\n#---"})
    CHECK(with_profile("a.properties", "a=1\n" + separator + "\na=2", "default").values.at("a") == "2");
  for (const std::string separator : {" #---", "# c\n#---", "#---\n# c"}) {
    const std::string head = "a=1\n" + separator;
    CHECK_THAT(message(select_from("a.properties", head + "\na=2")), Contains("Spring ignores"));
    CHECK_THAT(value(select_from("a.properties", head + "\nspring.profiles=dev")).warnings.at(0),
               Contains("Spring ignores"));
  }
  for (const char* text : {"a=1\n#----\nb=2", "a=\\\n#---\nb=2"})
    CHECK_THAT(message(select_from("a.properties", text, {.numbers = {2}})), Contains("has 1 document"));
}

TEST_CASE("an ignored separator is reported whether or not its document is imported") {
  for (const std::string head :
       {"a=1\n#---\n# dev\nspring.profiles=dev", "a=1\n# --- dev\nspring.profiles=dev",
        "spring.profiles=dev\n#---\n# all\na=1"}) {
    const auto explains = Contains("line 2 that Spring ignores");
    for (const char* profile : {"dev", "prod"})
      CHECK_THAT(
          with_profile("a.properties", head + "\n#---\nspring.profiles=prod\nb=1", profile).warnings.at(0),
          explains);
    CHECK_THAT(message(select_from("a.properties", head, {.profiles = {"prod"}})), explains);
    CHECK_THAT(message(select_from("a.properties", head, {.numbers = {2}})), explains);
  }
  CHECK(
      with_profile("a.properties", "a=1\n#---\n# heading\nb=1\n#---\nspring.profiles=dev\n#-----\nc=1", "dev")
          .warnings.empty());
}

TEST_CASE("the condition of a single document is not ignored in silence") {
  for (const char* name : {"a.properties", "a.yaml"})
    CHECK_THAT(value(select_from(name, "#---\nspring.profiles: dev\na: 1")).warnings.at(0),
               Contains("profile dev") && Contains("--profile"));
}

TEST_CASE("the default profiles apply only if no profile is active") {
  const auto select = [](const std::string& head, const char* profile = "default") {
    return with_profile(
        "a.properties",
        head + "\na=none\n#---\nspring.profiles=dev\na=dev\n#---\nspring.profiles=default\na=default",
        profile);
  };
  const std::string key = "spring.profiles.default";
  for (const std::string& head :
       {key + "=x, dev", key + "[0]=dev\n" + key + "[1]=x", key + "=x\nspring.profiles.group[x]=dev"})
    CHECK(select(head).values.at("a") == "dev");
  CHECK(select("").values.at("a") == "default");
  CHECK(select(key + "=dev", "prod").values.at("a") == "none");
  CHECK(select(key + "=dev\n#---\n" + key + "=x").values.at("a") == "none");
  CHECK(select("spring.profiles.include=x").values.at("a") == "none");
  CHECK_THAT(select(key + "=${STAGE:dev}").warnings.at(0), Contains("placeholders are not resolved"));
}

TEST_CASE("a negated name in spring.profiles excludes its profile") {
  const auto select = [](const std::string& condition) {
    return with_profile("a.properties", "x=1\n#---\nx=2\n" + condition, "a");
  };
  for (const std::string list : {"!a,!b", "b,!c", "a,!a"}) {
    const KeySet keys = select("spring.profiles=" + list);
    CHECK(keys.values.at("x") == "1");
    CHECK_THAT(keys.warnings.at(0), Contains("Spring Boot 2") && Contains("--document"));
    CHECK(select("spring.config.activate.on-profile=" + list).values.at("x") == "2");
  }
  for (const std::string list : {"!b,!c", "a,b,!c", "!a | !b", "a, !a & b"})
    CHECK(select("spring.profiles=" + list).values.at("x") == "2");
  CHECK(select("spring.profiles=!a").warnings.empty());
}

TEST_CASE("a later document adds to a map with numbers as keys") {
  CHECK(with_profile("a.properties", "m[404]=a\nm[500]=a\n#---\nm[500]=b", "default").values ==
        SelectedValues{{"m[404]", "a"}, {"m[500]", "b"}});
}

}  // namespace
}  // namespace holdfast::cli
