#include <string>
#include <tuple>
#include <vector>

#include "base/check.h"
#include "base/unicode.h"
#include "cli/keys/import_file.h"
#include "cli/render/template.h"
#include "tests/fuzz/targets.h"

namespace holdfast::fuzz {

namespace {

void parse_for_import(const std::string& bytes, cli::FileFormat format,
                      const cli::DocumentSelection& selection) {
  const auto lists = bytes.size() % 2 == 0 ? cli::ListStyle::kJson : cli::ListStyle::kIndexed;
  const auto file = cli::parse_import_file(bytes, "", format, selection, lists);
  INVARIANT(file || file.error().message.size() < 4096, "an error message does not repeat long input");
  if (!file || file->is_export) return;
  for (const auto& [name, value] : file->keys.values)
    INVARIANT(is_utf8(name) && is_utf8(value), "text in another encoding is never imported");
}

}  // namespace

void input_files(std::string_view bytes) {
  using enum cli::FileFormat;
  const std::string text(bytes);
  for (const auto format : {kJson, kYaml, kToml, kProperties, kDotenv, kEnvFile})
    parse_for_import(text, format, {});
  for (const auto format : {kYaml, kProperties}) {
    parse_for_import(text, format, {.profiles = {"dev"}});
    parse_for_import(text, format, {.numbers = {1, 2}});
  }
  if (const auto parsed = cli::Template::parse(text)) {
    cli::Warnings warnings;
    std::ignore = parsed->render({.keys = {{"k", "off"}}}, cli::Syntax::kShell, warnings);
  }
}

std::vector<std::string> input_files_seeds() {
  return {
      "a: &a {b: [1, x]}\nspring.profiles.group.dev: [db]\n---\nspring.profiles: db & !(x | y)\na.b: ~\nc: "
      "1\n",
      "l[0]=1\nm[a.b]=\\u00e9\n#---\nspring.config.activate.on-profile=dev,x\nl[1]=a\\\n b\n!---\n# c\nz\n",
      "# gr\xF6\xDF\n[a]\nb = [1.10, 'x'] # \xC5\xE4\n",
      "/* \xE4 */ {\"a\": {\"b\": [null, 1e3]}}\n",
      "{\"prefix\":\"p/\",\"entries\":[{\"key\":\"a\",\"value\":\"1\"}]}\n",
      "export A='b c' # \xE4\n",
      "{{#keys k}}{{^bool value}}{{name}}{{/bool value}}{{#value}}x{{/value}}{{/keys k}}{{bool (key k)}}\n"};
}

}  // namespace holdfast::fuzz
