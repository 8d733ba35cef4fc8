#include "cli/render/template.h"

#include <catch2/catch.hpp>
#include <string>

#include "tests/cli/results.h"
#include "tests/growth.h"

namespace holdfast::cli {
namespace {

using Catch::Matchers::Contains;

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

client::Result<std::string> render(const std::string& text, const Answers& answers = with_keys(2, "a b")) {
  return Template::parse(text).and_then(
      [&](const Template& parsed) { return parsed.render(answers, Syntax::kShell); });
}

TEST_CASE("a template supports Mustache's tags and other delimiters") {
  CHECK(value(render("{{ key k0 }} {{{key k0}}} {{& key k0}}{{! no }} { }}")) == "'a b' a b a b { }}");
  CHECK(value(render("{{=<% %>=}}\n{{x}} <%&key k0%>\n<%={{ }}=%>{{{key k1}}}")) == "{{x}} a b\na b");
  CHECK(value(render("a\n\n {{# keys k }} \n \n{{name}}\n\n  {{/ keys k }}\nb")) == "a\n\n \n0\n\n \n1\n\nb");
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

}  // namespace
}  // namespace holdfast::cli
