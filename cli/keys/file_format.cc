#include "cli/keys/file_format.h"

#include <algorithm>

#include "base/letter_case.h"
#include "cli/arguments.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

void add_export_format(CLI::App& command, FileFormat& target) {
  add_choice(command, "--format", target,
             {{"json", FileFormat::kJson},
              {"dotenv", FileFormat::kDotenv},
              {"env-file", FileFormat::kEnvFile},
              {"dir", FileFormat::kDirectory}},
             "File format. json (default): any key and value; dotenv: NAME=VALUE lines, quoted for shells; "
             "env-file: the same without quotes, for docker and kubectl; dir: one file per key");
}

void add_import_format(CLI::App& command, std::optional<FileFormat>& target) {
  add_choice(command, "--format", target,
             {{"json", FileFormat::kJson},
              {"yaml", FileFormat::kYaml},
              {"toml", FileFormat::kToml},
              {"properties", FileFormat::kProperties},
              {"dotenv", FileFormat::kDotenv},
              {"env-file", FileFormat::kEnvFile},
              {"dir", FileFormat::kDirectory}},
             "File format (default: by the file's name, or json). json: an export or nested objects; "
             "properties: Java properties; dotenv: NAME=VALUE lines, quoted for shells; env-file: the same "
             "without quotes; dir: one file per key");
}

FileFormat format_by_name(std::string_view path) {
  const std::string name = lower_case(path.substr(path.rfind('/') + 1));
  if (name.ends_with(".json")) return FileFormat::kJson;
  if (name.ends_with(".yaml") || name.ends_with(".yml")) return FileFormat::kYaml;
  if (name.ends_with(".toml")) return FileFormat::kToml;
  if (name.ends_with(".properties")) return FileFormat::kProperties;
  if (name.ends_with(".env") || name.find(".env.") != std::string::npos) return FileFormat::kDotenv;
  return FileFormat::kJson;
}

tl::unexpected<client::Error> too_many_keys() {
  return invalid("contains more than " + std::to_string(kMaxImportKeys) + " keys, " +
                 kImportLimit.explanation);
}

client::Result<void> check_import_entry(const KeySet& keys, std::string_view key, std::string_view value) {
  if (keys.values.size() >= kMaxImportKeys) return too_many_keys();
  if (key.size() + value.size() > kValueLimit.bytes) {
    return invalid("contains the entry " + printable_excerpt(key) + ", which " + too_large(kValueLimit));
  }
  return {};
}

tl::unexpected<client::Error> line_error(std::size_t line, const std::string& what) {
  return invalid("has an error on " + error_at(line, what).message);
}

tl::unexpected<client::Error> duplicate_error(std::string_view name, std::size_t line,
                                              std::size_t other_line) {
  return line_error(std::max(line, other_line), printable_excerpt(name) + " is already defined on line " +
                                                    std::to_string(std::min(line, other_line)));
}

client::Result<void> Definitions::add(std::size_t line, std::string_view name, std::string_view value) {
  if (auto fits = check_import_entry(keys_, name, value); !fits) return fits;
  const auto [entry, is_new] = keys_.values.emplace(name, value);
  if (!is_new)
    return duplicate_error(name, line, std::ranges::find(lines_, &entry->first, &Definition::name)->line);
  lines_.push_back({&entry->first, line});
  return {};
}

}  // namespace holdfast::cli
