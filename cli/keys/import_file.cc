#include "cli/keys/import_file.h"

#include <cstddef>
#include <utility>

#include "cli/keys/document.h"
#include "cli/keys/dotenv.h"
#include "cli/keys/json_file.h"
#include "cli/keys/properties.h"

namespace holdfast::cli {

namespace {

client::Result<KeySet> parse_application_file(std::string_view text, FileFormat format) {
  if (format == FileFormat::kDotenv) return parse_dotenv(text);
  if (format == FileFormat::kEnvFile) return parse_env_file(text);
  if (format == FileFormat::kProperties) return parse_properties(text);
  if (text.size() > kDocumentLimit.bytes) return invalid(too_large(kDocumentLimit));
  auto keys = format == FileFormat::kYaml   ? parse_yaml(text)
              : format == FileFormat::kToml ? parse_toml(text)
                                            : parse_nested_json(text);
  if (!keys) return keys;
  // A converted or damaged export can be valid YAML. With --delete, its few keys would replace all real keys.
  const auto entries = keys->values.find("entries");
  if (entries != keys->values.end() && entries->second.starts_with(R"([{"key)"))
    return invalid("has the \"entries\" of an export, which can only be imported as valid JSON");
  return keys;
}

}  // namespace

client::Result<ImportFile> parse_import_file(std::string_view text, std::string_view path,
                                             std::optional<FileFormat> format) {
  const FileFormat chosen = format.value_or(format_by_name(path));
  if (chosen == FileFormat::kJson || !format) {
    const std::size_t start = text.find_first_not_of(" \t\n");
    if (start == std::string_view::npos) return ImportFile{};
    const JsonContent content = classify_json(text);
    if (content == JsonContent::kExport || (content == JsonContent::kOther && chosen == FileFormat::kJson)) {
      auto keys = parse_json_file(text);
      if (keys) return ImportFile{*std::move(keys), true};
      if (!format && content == JsonContent::kOther && text[start] != '{')
        keys.error().message += "; if the file has another format, use --format";
      return tl::unexpected(keys.error());
    }
  }
  // Released versions import the formats of variables with any prefix, if --format names them.
  const bool needs_separator = format != FileFormat::kDotenv && format != FileFormat::kEnvFile;
  return parse_application_file(text, chosen).map([needs_separator](KeySet keys) {
    return ImportFile{std::move(keys), false, needs_separator};
  });
}

}  // namespace holdfast::cli
