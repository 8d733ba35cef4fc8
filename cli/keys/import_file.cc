#include "cli/keys/import_file.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/text.h"
#include "base/unicode.h"
#include "cli/keys/document.h"
#include "cli/keys/dotenv.h"
#include "cli/keys/json_file.h"
#include "cli/keys/properties.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

client::Result<KeySet> parse_application_file(std::string_view text, FileFormat format,
                                              const DocumentSelection& selection, ListStyle lists) {
  const auto select = [&](FileDocuments documents) {
    return select_documents(std::move(documents), selection, format);
  };
  if (format == FileFormat::kDotenv) return parse_dotenv(text);
  if (format == FileFormat::kEnvFile) return parse_env_file(text);
  if (format == FileFormat::kProperties) return parse_properties(text).and_then(select);
  if (text.size() > kDocumentLimit.bytes) return invalid(too_large(kDocumentLimit));
  auto keys = format == FileFormat::kYaml   ? parse_yaml(text, lists).and_then(select)
              : format == FileFormat::kToml ? parse_toml(text, lists)
                                            : parse_nested_json(text, lists);
  if (!keys) return keys;
  // A converted or damaged export can be valid YAML. With --delete, its few keys would replace all real keys.
  const auto entries = keys->values.find("entries");
  if ((entries != keys->values.end() && entries->second.starts_with(R"([{"key)")) ||
      keys->values.contains("entries[0]/key"))
    return invalid("has the \"entries\" of an export, which can only be imported as valid JSON");
  return keys;
}

client::Result<ImportFile> parse_utf8_file(std::string_view text, std::string_view path,
                                           std::optional<FileFormat> format,
                                           const DocumentSelection& selection, ListStyle lists) {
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
  return parse_application_file(text, chosen, selection, lists).map([needs_separator](KeySet keys) {
    return ImportFile{std::move(keys), false, needs_separator};
  });
}

constexpr std::string_view kMarkerStart = "\uFFFD@";
constexpr std::string_view kMarkerEnd = "\uFFFD";

bool is_ascii_byte(char byte) { return static_cast<unsigned char>(byte) < 0x80; }

/// Replaces each run of bytes in another encoding with a marker that contains the line number. Only a parser
/// knows where the comments of its format are, and it drops their markers. Stops above kImportLimit.
std::string mark_invalid_utf8(std::string_view text) {
  std::string marked;
  for (std::size_t line = 1; !text.empty() && marked.size() <= kImportLimit.bytes;) {
    const std::string_view run(text.begin(),
                               std::ranges::find(text, !is_ascii_byte(text.front()), is_ascii_byte));
    if (is_utf8(run)) {
      marked += run;
    } else {
      marked.append(kMarkerStart).append(std::to_string(line)).append(kMarkerEnd);
    }
    line += static_cast<std::size_t>(std::ranges::count(run, '\n'));
    text.remove_prefix(run.size());
  }
  return marked;
}

client::Result<void> check_unmarked(std::string_view text) {
  const std::size_t marker = text.find(kMarkerStart);
  if (marker == std::string_view::npos) return {};
  text.remove_prefix(marker + kMarkerStart.size());
  return invalid("contains invalid UTF-8 on line " +
                 abbreviated(text.substr(0, text.find_first_not_of("0123456789"))) +
                 ", outside a comment; save it as UTF-8");
}

/// Also warns about other text beyond ASCII, because a short word in GBK can be valid UTF-8 by accident.
client::Result<ImportFile> check_only_comments_marked(ImportFile file) {
  if (auto clean = check_unmarked(file.keys.prefix.value_or("")); !clean)
    return tl::unexpected(clean.error());
  bool has_warned = false;
  for (const auto& [name, value] : file.keys.values) {
    const std::string entry = name + value;
    if (std::ranges::all_of(entry, is_ascii_byte)) continue;
    if (auto clean = check_unmarked(entry); !clean) return tl::unexpected(clean.error());
    if (std::exchange(has_warned, true)) continue;
    file.keys.warnings.push_back("is partly in another encoding, but entries such as " +
                                 printable_excerpt(name) +
                                 " were read as UTF-8; check them, or save the file as UTF-8");
  }
  return file;
}

}  // namespace

client::Result<ImportFile> parse_import_file(std::string bytes, std::string_view path,
                                             std::optional<FileFormat> format,
                                             const DocumentSelection& selection, ListStyle lists) {
  auto text = normalize_text(std::move(bytes));
  if (!text) return tl::unexpected(text.error());
  const auto valid = check_utf8(*text);
  if (valid) return parse_utf8_file(*text, path, format, selection, lists);
  *text = mark_invalid_utf8(*text);
  if (text->size() > kImportLimit.bytes) return tl::unexpected(valid.error());
  auto file = parse_utf8_file(*text, path, format, selection, lists);
  if (file) return check_only_comments_marked(*std::move(file));
  if (auto clean = check_unmarked(file.error().message); !clean) return tl::unexpected(clean.error());
  return invalid(file.error().message + ". The file also " + valid.error().message);
}

}  // namespace holdfast::cli
