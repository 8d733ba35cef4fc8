#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "cli/arguments.h"
#include "cli/keys/commands.h"
#include "cli/keys/dotenv.h"
#include "cli/keys/file_format.h"
#include "cli/keys/json_file.h"
#include "cli/keys/key_directory.h"
#include "cli/new_file.h"
#include "cli/quoted_text.h"

/// export: the keys with a prefix as files.
namespace holdfast::cli {

namespace {

struct ExportArguments {
  std::string prefix;
  FileFormat format = FileFormat::kJson;
  std::string path = kStandardOutput;
  std::uint64_t revision = 0;
  bool update = false;

  bool is_to_file() const { return path != kStandardOutput; }
};

client::Result<std::string> file_text(const KeySet& keys, FileFormat format) {
  if (format == FileFormat::kDotenv) return to_dotenv(keys);
  if (format == FileFormat::kEnvFile) return to_env_file(keys);
  return to_json_file(keys);
}

/// `file_bytes` is 0 for a directory.
void warn_if_too_large_to_import(const KeySet& keys, std::size_t file_bytes) {
  std::size_t entry_bytes = 0;
  for (const auto& [key, value] : keys.values) entry_bytes += key.size() + value.size() + 1;
  if (keys.values.size() <= kMaxImportKeys && std::max(file_bytes, entry_bytes) <= kImportLimit.bytes) return;
  complain("warning: holdfast import accepts at most " + size_text(kImportLimit.bytes) + " and " +
           std::to_string(kMaxImportKeys) +
           " keys, and this export is larger; export smaller prefixes, or use holdfast snapshot save for a "
           "backup");
}

client::Result<void> write_keys(Context& context, client::Client& client, const ExportArguments& arguments,
                                const KeySet& keys) {
  if (arguments.format == FileFormat::kDirectory) warn_if_too_large_to_import(keys, 0);
  if (arguments.update) {
    return update_directory(arguments.path, keys, [&](const std::string& name) -> client::Result<bool> {
      client::HistoryOptions newest;
      newest.limit = 1;
      const auto changes = client.history(arguments.prefix + name, newest);
      if (!changes) return tl::unexpected(changes.error());
      return !changes->empty();
    });
  }
  if (arguments.format == FileFormat::kDirectory) return write_directory(arguments.path, keys);
  const auto text = file_text(keys, arguments.format);
  if (!text) return tl::unexpected(text.error());
  warn_if_too_large_to_import(keys, text->size());
  if (arguments.is_to_file()) return replace_file(arguments.path, *text);
  context.output.write(*text);
  return {};
}

/// What is wrong with the arguments; null: nothing.
const char* fault_of(const ExportArguments& arguments) {
  const bool is_directory = arguments.format == FileFormat::kDirectory;
  if (is_directory && !arguments.is_to_file()) return "--format dir needs --output PATH, a directory";
  if (arguments.update && !is_directory)
    return "--update requires --format dir; the other formats always replace the whole file";
  return nullptr;
}

int export_keys(Context& context, const ExportArguments& arguments) {
  if (const char* const fault = fault_of(arguments)) {
    complain(fault);
    return kUsage;
  }
  client::Client client = context.connect();
  client::GetOptions options;
  options.prefix = true;
  options.revision = arguments.revision;
  auto found = get_all(client, arguments.prefix, options);
  if (!found) return fail(found.error());
  if (found->entries.empty()) {
    complain("no key starts with " + exact(arguments.prefix) + "; nothing was written");
    return kRefused;
  }
  KeySet keys{arguments.prefix};
  keys.revision = arguments.revision == 0 ? found->revision : arguments.revision;
  if (const auto members = client.members()) keys.cluster_id = members->cluster_id;
  for (client::KeyValue& entry : found->entries) {
    std::string name = entry.key.substr(arguments.prefix.size());
    if (entry.flags != 0) keys.flags.emplace(name, entry.flags);
    keys.values.emplace(std::move(name), std::move(entry.value));
  }
  if (auto written = write_keys(context, client, arguments, keys); !written) return fail(written.error());
  if (arguments.format != FileFormat::kJson && !keys.flags.empty()) {
    complain("warning: this format omits the Consul flags of keys such as " +
             printable_excerpt(arguments.prefix + keys.flags.begin()->first) +
             "; use --format json to keep them");
  }
  if (!arguments.is_to_file()) return kDone;
  const std::size_t count = keys.values.size();
  context.output.show(
      [&] {
        return printable(arguments.path) + ": " + std::to_string(count) + (count == 1 ? " key" : " keys") +
               ", revision " + std::to_string(keys.revision) + "\n";
      },
      [&] {
        Json json;
        set_bytes(json, "file", arguments.path);
        json["keys"] = count;
        json["revision"] = keys.revision;
        return json;
      });
  return kDone;
}

}  // namespace

void add_export_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<ExportArguments>();
  CLI::App* command = app.add_subcommand("export", "Export the keys with a prefix to a file or directory");
  command->footer(
      "To apply your edits to the exported keys, run holdfast import --merge PATH. A merge keeps the changes "
      "that other clients have made since the export.");
  command->add_option("PREFIX", arguments->prefix, "Export all keys that start with PREFIX")->required();
  add_format(*command, arguments->format);
  command
      ->add_option("--output", arguments->path,
                   "File or directory to write; - is standard output (default: -)")
      ->type_name("PATH");
  add_number(*command, "--revision", arguments->revision, "Export the keys as of this revision");
  command->add_flag("--update", arguments->update,
                    "With --format dir, update an existing directory, such as a git checkout");
  choose(command, chosen, arguments, export_keys);
}

}  // namespace holdfast::cli
