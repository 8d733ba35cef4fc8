#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <tuple>
#include <vector>

#include "cli/command.h"
#include "cli/new_file.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "storage/backup/backup_directory.h"
#include "storage/backup/backup_file.h"

/// snapshot save writes a member's state to a file. snapshot show and list verify such files offline.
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
  context.options.credentials.serializable_login = arguments.options.serializable;
  // Without a quorum, a discovered member may have much older data than the member that the user chose.
  if (arguments.options.serializable) context.options.no_discovery = true;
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

struct ListedFile {
  std::string name;
  std::string state;
  holdfast::Result<storage::BackupFacts> facts;
};

const char* invalid_state(const std::filesystem::path& path, holdfast::Errc code) {
  if (code == holdfast::Errc::kStorage) return "unreadable";
  if (code == holdfast::Errc::kNotEnabled) return "unsupported";
  // A backup that has lost its header is recognizable only by its name.
  return code == holdfast::Errc::kCorrupt || path.extension() == ".backup" ? "damaged" : "foreign";
}

ListedFile verify(const std::filesystem::path& path) {
  const std::string name = path.filename();
  if (storage::BackupDirectory::is_partial(name)) {
    return {name, "partial",
            holdfast::fail(holdfast::Errc::kCorrupt,
                           "a member is writing this file, or was interrupted while writing it")};
  }
  const holdfast::Result<storage::BackupFacts> facts = storage::read_backup(path);
  return {name, facts ? "valid" : invalid_state(path, facts.error().code), facts};
}

/// The valid backups come last, from the oldest to the newest.
bool is_listed_before(const ListedFile& a, const ListedFile& b) {
  const auto key = [](const ListedFile& file) {
    return std::tuple(file.facts ? file.facts->made : 0, file.facts ? file.facts->revision : Revision(),
                      file.name);
  };
  return key(a) < key(b);
}

std::string format_text(const std::vector<ListedFile>& files) {
  Table table({"FILE", "STATE", "MADE", "REVISION", "KEYS", "SIZE"});
  for (const auto& [name, state, facts] : files) {
    if (!facts) {
      table.add({name, state, "-", "-", "-", "-"});
      continue;
    }
    table.add({name, state, time_text(facts->made), std::to_string(facts->revision.value()),
               std::to_string(facts->keys), size_text(facts->size)});
  }
  return table.text();
}

Json format_json(const ListedFile& file) {
  Json json;
  set_bytes(json, "file", file.name);
  json["state"] = file.state;
  if (file.facts) {
    json.update(format_json(file.name, *file.facts));
  } else {
    set_bytes(json, "error", file.facts.error().message);
  }
  return json;
}

struct ListArguments {
  std::string directory;
};

int list_backups(Context& context, const ListArguments& arguments) {
  namespace fs = std::filesystem;
  std::vector<ListedFile> files;
  std::error_code error;
  for (fs::directory_iterator entry(arguments.directory, error); !error && entry != fs::directory_iterator();
       entry.increment(error)) {
    ListedFile file = verify(entry->path());
    std::error_code ignored;
    // A running member can rotate a backup away during the listing.
    if (file.facts || fs::symlink_status(entry->path(), ignored).type() != fs::file_type::not_found)
      files.push_back(std::move(file));
  }
  if (error) {
    complain("\"" + arguments.directory + "\" cannot be listed: " + error.message() +
             (error == std::errc::not_a_directory ? "; use holdfast snapshot show for a single file" : ""));
    return kRefused;
  }
  std::ranges::sort(files, is_listed_before);
  context.output.show([&] { return format_text(files); },
                      [&] {
                        Json json;
                        set_bytes(json, "directory", arguments.directory);
                        json["files"] =
                            list_json(files, [](const ListedFile& file) { return format_json(file); });
                        return json;
                      });
  for (const ListedFile& file : files) {
    if (file.state == "unreadable" || file.state == "unsupported") complain(file.facts.error().message);
  }
  if (files.empty() || !files.back().facts)
    complain("\"" + arguments.directory + "\" contains no valid backup");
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
                    "Back up the local state of a member in --endpoints. Works without a quorum, but the "
                    "backup may be stale");
  choose(command, chosen, saved, save);

  auto shown = std::make_shared<ShowArguments>();
  command = snapshots->add_subcommand("show", "Verify a backup and summarize its contents");
  command->add_option("FILE", shown->file)->required();
  choose(command, chosen, shown, show);

  auto listed = std::make_shared<ListArguments>();
  command = snapshots->add_subcommand("list", "Verify and list the backups in a directory")->alias("ls");
  command->add_option("DIR", listed->directory)->required();
  choose(command, chosen, listed, list_backups);
}

}  // namespace holdfast::cli
