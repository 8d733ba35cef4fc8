#include <unistd.h>

#include <memory>
#include <optional>
#include <string>

#include "cli/command.h"
#include "cli/new_file.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "storage/backup/backup_file.h"

/// snapshot save: a member's state as a file. snapshot show: what such a file has; asks no member.
namespace holdfast::cli {

namespace {

Json format_json(const std::string& file, const client::BackupInfo& backup) {
  Json json;
  set_bytes(json, "file", file);
  json["bytes"] = backup.bytes;
  json["revision"] = backup.revision;
  json["digest"] = backup.digest;
  json["made"] = backup.made;
  return json;
}

void show_saved(Context& context, const std::string& file, const client::BackupInfo& backup) {
  context.output.show(
      [&] {
        return file + ": " + size_text(backup.bytes) + ", revision " + std::to_string(backup.revision) +
               ", digest " + backup.digest + "\n";
      },
      [&] { return format_json(file, backup); });
}

struct SaveArguments {
  std::string file;
  client::BackupOptions options;
};

int save_to_stdout(Context& context, const client::BackupOptions& options) {
  if (isatty(STDOUT_FILENO) == 1) {
    complain("standard output is a terminal; specify a FILE, or redirect the output");
    return kUsage;
  }
  client::Client client = context.connect();
  const auto saved = client.backup(
      [&](std::string_view bytes, const client::BackupInfo&) -> client::Result<void> {
        if (context.output.write(bytes)) return {};
        return tl::unexpected(
            client::Error{client::Errc::kInvalidArgument, "cannot write to standard output"});
      },
      options);
  if (!saved) return fail(saved.error());
  context.output.go_to_stderr();
  show_saved(context, kStandardOutput, *saved);
  return kDone;
}

int save(Context& context, const SaveArguments& arguments) {
  if (arguments.file == kStandardOutput) return save_to_stdout(context, arguments.options);
  NewFile file(arguments.file);
  // Before the member makes anything.
  if (auto created = file.create(); !created) return fail(created.error());
  client::Client client = context.connect();
  const auto saved = [&] {
    Progress progress;
    return client.backup(
        [&](std::string_view bytes, const client::BackupInfo& whole) {
          progress.add(bytes.size(), whole.bytes);
          return file.write(bytes);
        },
        arguments.options);
  }();
  if (!saved) return fail(saved.error());
  if (auto committed = file.commit(); !committed) return fail(committed.error());
  show_saved(context, arguments.file, *saved);
  return kDone;
}

std::string time_text(std::uint64_t unix_seconds) {
  const auto seconds = static_cast<std::time_t>(unix_seconds);
  std::tm time{};
  std::array<char, 32> text{};
  gmtime_r(&seconds, &time);
  return std::string(text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S UTC", &time));
}

std::string format_text(const storage::BackupFacts& backup) {
  Table table({"MADE", "REVISION", "KEYS", "LEASES", "INSTANCES", "LOCKS", "SIZE", "DIGEST"});
  table.add({time_text(backup.made), std::to_string(backup.revision.value()), std::to_string(backup.keys),
             std::to_string(backup.leases), std::to_string(backup.instances), std::to_string(backup.locks),
             size_text(backup.size), backup.digest});
  return table.text();
}

Json format_json(const std::string& file, const storage::BackupFacts& backup) {
  Json json =
      format_json(file, client::BackupInfo{backup.size, backup.revision.value(), backup.digest, backup.made});
  json["feature_level"] = backup.feature_level;
  json["keys"] = backup.keys;
  json["leases"] = backup.leases;
  json["instances"] = backup.instances;
  json["locks"] = backup.locks;
  return json;
}

struct ShowArguments {
  std::string file;
};

int show(Context& context, const ShowArguments& arguments) {
  const auto facts = storage::read_backup(arguments.file);
  if (!facts) {
    complain(facts.error().message);
    return kRefused;
  }
  context.output.show([&] { return format_text(*facts); },
                      [&] { return format_json(arguments.file, *facts); });
  return kDone;
}

}  // namespace

void add_snapshot_commands(CLI::App& app, Chosen& chosen) {
  CLI::App* snapshots = app.add_subcommand("snapshot", "Save and inspect backups of the cluster's state");
  snapshots->require_subcommand(1);
  snapshots->fallthrough();

  auto saved = std::make_shared<SaveArguments>();
  CLI::App* command = snapshots->add_subcommand("save", "Save a backup from a running member");
  command
      ->add_option("FILE", saved->file,
                   "Backup file, replaced only when the new backup is complete; - is standard output")
      ->required();
  command->add_flag("--serializable", saved->options.serializable,
                    "Back up the member's local state. Works without a quorum, but the backup may be stale");
  choose(command, chosen, saved, save);

  auto shown = std::make_shared<ShowArguments>();
  command = snapshots->add_subcommand("show", "Verify a backup and summarize its contents");
  command->add_option("FILE", shown->file)->required();
  choose(command, chosen, shown, show);
}

}  // namespace holdfast::cli
