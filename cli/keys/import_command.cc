#include <algorithm>
#include <cctype>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cli/input_file.h"
#include "cli/keys/commands.h"
#include "cli/keys/file_format.h"
#include "cli/keys/guarded_write.h"
#include "cli/keys/import_file.h"
#include "cli/keys/import_plan.h"
#include "cli/keys/key_directory.h"
#include "cli/keys/secret_values.h"
#include "cli/moment.h"
#include "cli/quoted_text.h"
#include "cli/table.h"

/// import: sets keys to what a file has, or to what it changed.
namespace holdfast::cli {

namespace {

struct ImportArguments {
  std::vector<std::string> paths;
  std::optional<std::string> prefix;
  std::optional<FileFormat> format;
  DocumentSelection documents;
  bool index_lists = false;
  ImportRules rules;
  PointInTime base;
  WriteOptions write;

  std::string name() const {
    return paths == std::vector<std::string>{kStandardInput} ? "standard input"
                                                             : printable(joined(paths, " + "));
  }
};

bool has_documents(FileFormat format) {
  return format == FileFormat::kYaml || format == FileFormat::kProperties;
}

/// Errors: a phrase that follows the name of the file.
client::Result<ImportFile> read_import_file(const std::string& path, const ImportArguments& arguments,
                                            ProfilesOfFiles& profiles) {
  const FileFormat format = arguments.format.value_or(format_by_name(path));
  if (!arguments.documents.empty() && !has_documents(format))
    return invalid("is not read as YAML or properties; remove --profile and --document, or set --format");
  if (format == FileFormat::kDirectory)
    return read_directory(path).map([](KeySet keys) { return ImportFile{std::move(keys)}; });
  auto bytes = read_bytes(path, kImportLimit);
  if (!bytes) return tl::unexpected(bytes.error());
  DocumentSelection selection = arguments.documents;
  if (arguments.paths.size() > 1) selection.files = &profiles;
  return parse_import_file(*std::move(bytes), path, arguments.format, selection,
                           arguments.index_lists ? ListStyle::kIndexed : ListStyle::kJson);
}

void warn_about_unused_profiles(const ImportArguments& arguments, const ProfilesOfFiles& profiles) {
  for (const std::string& profile : arguments.documents.profiles) {
    const auto names_it = [&](const std::string& path) {
      return path.find("-" + profile + ".") != std::string::npos;
    };
    if (!profiles.mentioned.contains(profile) && std::ranges::none_of(arguments.paths, names_it))
      complain("warning: none of the files mentions --profile " + printable_excerpt(profile));
  }
}

/// Prints the warnings of the files, and combines the files.
client::Result<ImportFile> read_import_files(const ImportArguments& arguments) {
  const bool is_alone = arguments.paths.size() == 1;
  if (!is_alone && (arguments.rules.merge || arguments.base || !arguments.documents.numbers.empty() ||
                    arguments.format == FileFormat::kDirectory))
    return invalid("--merge, --base, --document and --format dir accept only one PATH");
  std::vector<KeySet> files;
  ProfilesOfFiles profiles{arguments.documents.profiles};
  bool has_spring_names = true;
  for (const std::string& path : arguments.paths) {
    const std::string name = path == kStandardInput ? "standard input" : printable(path);
    auto file = read_import_file(path, arguments, profiles);
    if (!file) return invalid(name + " " + file.error().message);
    for (const std::string& warning : file->keys.warnings) complain("warning: " + name + " " + warning);
    if (is_alone) return file;
    if (file->is_export) return invalid(name + " is an export, which cannot be combined with other files");
    if (file->keys.values.empty() && file->keys.nulls.empty() && arguments.rules.remove)
      return invalid(name + " contains no keys; leave it out to import the other files with --delete");
    files.push_back(std::move(file->keys));
    has_spring_names &= has_documents(arguments.format.value_or(format_by_name(path)));
  }
  warn_about_unused_profiles(arguments, profiles);
  return ImportFile{.keys = overlay_files(std::move(files), has_spring_names), .needs_separator = true};
}

void warn_about_json_lists(const KeySet& keys) {
  for (const auto& [name, value] : keys.values) {
    if (!value.starts_with('[') || !Json::accept(value)) continue;
    return complain(
        "lists such as " + printable_excerpt(name) +
        " are stored as JSON, which Holdfast's starter reads; for Spring Cloud Consul, add --index-lists");
  }
}

bool ends_in_a_word(std::string_view text) {
  return !text.empty() && (std::isalnum(static_cast<unsigned char>(text.back())) != 0);
}

/// A prefix that was given for a directory. Errors: its slash was forgotten.
client::Result<void> check_prefix(const std::string& prefix, const KeySet& keys) {
  const auto joined = std::find_if(keys.values.begin(), keys.values.end(), [&](const auto& entry) {
    return ends_in_a_word(entry.first.substr(0, 1));
  });
  if (!ends_in_a_word(prefix) || joined == keys.values.end()) return {};
  return invalid("--prefix " + printable(prefix) + " would create the key " +
                 printable(prefix + joined->first) + " from the file " + printable(joined->first) +
                 "; use --prefix " + printable(prefix + "/"));
}

/// The prefix is copied into every key, so a long prefix multiplies the size of a small file.
client::Result<void> check_prefixed_size(const KeySet& keys) {
  if (!keys.prefix || keys.prefix->size() <= kImportLimit.bytes / keys.values.size()) return {};
  return invalid("with the prefix in every key " + too_large(kImportLimit));
}

/// True if the character separates the parts of a key, as '/', '_', '.' and '-' do.
bool is_key_separator(char character) { return std::ispunct(static_cast<unsigned char>(character)) != 0; }

/// Returns the prefix that the user probably meant for a key that the file calls `name`, or nullopt if
/// `prefix` fits. `recorded` is the prefix that the file was exported with, or empty.
std::optional<std::string> suggest_prefix(const std::string& prefix, const std::string& recorded,
                                          std::string_view name) {
  if (prefix.empty() || name.empty()) return std::nullopt;
  if (prefix.size() > 1 && prefix.ends_with('/') && name.starts_with('/') && !recorded.ends_with('/'))
    return prefix.substr(0, prefix.size() - 1);
  if (is_key_separator(prefix.back()) || is_key_separator(name.front())) return std::nullopt;
  if (recorded.empty()) return prefix + "/";
  // The exported keys had no separator at this place either.
  if (!is_key_separator(recorded.back())) return std::nullopt;
  return prefix + recorded.back();
}

/// Warns once if --prefix creates keys with a missing or doubled separator. A key that already exists shows
/// that the prefix is intended.
void warn_about_prefix(const std::string& prefix, const std::string& recorded,
                       const std::vector<KeyChange>& changes) {
  for (const KeyChange& change : changes) {
    if (change.before) continue;
    const std::string name = change.key.substr(prefix.size());
    if (const auto suggested = suggest_prefix(prefix, recorded, name)) {
      return complain("warning: with --prefix " + printable(prefix) + ", " + printable_excerpt(name) +
                      " becomes the key " + printable_excerpt(change.key) + "; did you mean --prefix " +
                      printable(*suggested) + "?");
    }
  }
}

/// Sets `recorded_prefix` to the file's own prefix, if it has one.
/// Errors: kInvalidArgument, with the file's name.
client::Result<KeySet> read_keys(const ImportArguments& arguments, std::string& recorded_prefix) {
  const std::string name = arguments.name();
  auto file = read_import_files(arguments);
  if (!file) return tl::unexpected(file.error());
  KeySet& keys = file->keys;
  if (!arguments.documents.profiles.empty() && !arguments.index_lists) warn_about_json_lists(keys);
  if (keys.values.empty()) return invalid(name + " contains no keys");
  if (arguments.prefix && arguments.format == FileFormat::kDirectory) {
    if (auto checked = check_prefix(*arguments.prefix, keys); !checked)
      return tl::unexpected(checked.error());
  }
  if (arguments.prefix && arguments.rules.remove && file->needs_separator &&
      ends_in_a_word(*arguments.prefix)) {
    const std::string prefix = printable(*arguments.prefix);
    return invalid("--delete with --prefix " + prefix + " would also delete keys such as " + prefix +
                   "2/a; end the prefix with a separator, as in --prefix " + prefix + "/");
  }
  recorded_prefix = keys.prefix.value_or("");
  if (arguments.prefix) keys.prefix = arguments.prefix;
  if (auto checked = check_prefixed_size(keys); !checked)
    return invalid(name + " " + checked.error().message);
  if (!keys.prefix && (!file->is_export || arguments.rules.remove)) {
    return invalid("--prefix is required: " + name + " does not record the prefix of its keys");
  }
  if (arguments.rules.merge && keys.revision == 0 && !arguments.base) {
    return invalid(
        "--base is required: " + name +
        " does not record the revision of its export; pass the revision that holdfast export printed");
  }
  return std::move(keys);
}

/// What all its keys begin with.
std::string common_beginning(const KeySet& keys) {
  const std::string& first = keys.values.begin()->first;
  const std::string& last = keys.values.rbegin()->first;
  const auto end = std::mismatch(first.begin(), first.end(), last.begin(), last.end()).first;
  return *keys.prefix + std::string(first.begin(), end);
}

/// Makes file.revision one of this cluster, or 0 if it says nothing here. Errors: of a merge, which needs it.
client::Result<void> find_base(client::Client& client, const ImportArguments& arguments, KeySet& file) {
  if (arguments.base) {
    const auto revision = revision_of(client, arguments.base);
    if (!revision) return tl::unexpected(revision.error());
    file.revision = *revision;
  } else if (file.revision != 0 && file.cluster_id != 0) {
    const auto members = client.members();
    if (!members) return tl::unexpected(members.error());
    const auto is_lost = client::Settings::is_history_lost(client, {file.revision, file.epoch});
    if (!is_lost) return tl::unexpected(is_lost.error());
    if (members->cluster_id != file.cluster_id || (*is_lost && file.epoch != 0)) file.revision = 0;
  }
  if (file.revision != 0 || !arguments.rules.merge) return {};
  return invalid(
      arguments.name() +
      " was exported from another cluster, or before this cluster lost its data, so there is no base "
      "revision to merge from; import it without --merge");
}

void tell_of(const Examples<ChangedByBoth>& keys, const ImportArguments& arguments, std::uint64_t revision) {
  constexpr std::size_t kShownCharacters = 30;  // of a value
  const auto place = [](const std::optional<std::string>& one, const std::optional<std::string>& other) {
    return one && other ? begin_of_difference(*one, *other, kShownCharacters) : 0;
  };
  Table table({"KEY", "REVISION " + std::to_string(revision), arguments.name(), "PRESENT"});
  for (const ChangedByBoth& key : keys.first) {
    const std::size_t begin = std::min(place(key.file, key.present), place(key.exported, key.present));
    const auto is_secret = [&key](const std::optional<std::string>& value) {
      return value && may_be_secret(key.key, *value);
    };
    const bool is_hidden = !arguments.write.show_secrets &&
                           (is_secret(key.exported) || is_secret(key.file) || is_secret(key.present));
    const auto shown = [begin, is_hidden](const std::optional<std::string>& value) {
      return !value ? "-" : is_hidden ? kHiddenValue : excerpt(*value, begin, kShownCharacters);
    };
    table.add({key.key, shown(key.exported), shown(key.file), shown(key.present)});
  }
  std::string text = table.text();
  if (keys.count > keys.first.size())
    text += "and " + std::to_string(keys.count - keys.first.size()) + " more\n";
  if (text.find(kHiddenValue) != std::string::npos) text += "--show-secrets prints the hidden values\n";
  std::fputs(text.c_str(), stderr);
}

std::string count_text(std::size_t keys) { return std::to_string(keys) + (keys == 1 ? " key" : " keys"); }

/// A ReadPage for the keys of a prefix. Unlike Client::scan(), it allows reading two revisions side by side.
class PrefixPages {
 public:
  /// A `revision` of 0 means the newest.
  PrefixPages(client::Client& client, std::string prefix, std::uint64_t revision)
      : client_(client), prefix_(std::move(prefix)), is_newest_(revision == 0), revision_(revision) {}

  client::Result<std::vector<client::KeyValue>> operator()() {
    if (is_at_end_) return {};
    auto page = read();
    // Each change is guarded by its key's revision, so the remaining keys can come from a newer state.
    if (!page && page.error().code == client::Errc::kCompacted && is_newest_) {
      revision_ = 0;
      page = read();
    }
    if (!page) return tl::unexpected(page.error());
    if (epoch_ == 0) epoch_ = page->epoch;
    if (page->epoch != 0 && page->epoch != epoch_) {
      return tl::unexpected(
          client::Error{client::Errc::kHistoryChanged,
                        "the cluster's data was replaced while this command ran; run it again"});
    }
    if (revision_ == 0) revision_ = page->revision;
    count_ += page->entries.size();
    is_at_end_ = !page->more;
    if (page->more) from_ = page->entries.back().key + '\0';
    return std::move(page->entries);
  }

  std::uint64_t revision() const { return revision_; }

  /// Counts the other keys under a shorter prefix. Requires: all pages were read.
  /// Returns: 0 after an error, because an import needs no permission for those keys.
  std::uint64_t count_others(const std::string& prefix) const {
    if (prefix == prefix_) return 0;
    const auto all = client_.get(prefix, {.prefix = true, .count_only = true, .revision = revision_});
    return all ? all->count - std::min(all->count, count_) : 0;
  }

 private:
  client::Result<client::GetResult> read() const {
    client::GetResult first;
    const auto take = [&first](client::GetResult page) {
      first = std::move(page);
      return false;
    };
    return client_.scan(prefix_, take, {.prefix = true, .revision = revision_}, from_).map([&first] {
      return std::move(first);
    });
  }

  client::Client& client_;
  const std::string prefix_;
  const bool is_newest_;
  std::uint64_t revision_;
  std::uint64_t epoch_ = 0;
  std::uint64_t count_ = 0;
  std::string from_;
  bool is_at_end_ = false;
};

struct PlannedImport {
  std::string prefix;
  std::uint64_t base_revision = 0;  ///< of the export; 0: not known
  std::uint64_t present_revision = 0;
  ImportPlan plan;
};

client::Result<PlannedImport> compare_with_cluster(client::Client& client, const ImportArguments& arguments,
                                                   KeySet file) {
  if (auto found = find_base(client, arguments, file); !found) return tl::unexpected(found.error());
  const bool has_all = file.prefix.has_value();  // the file has, or had, all keys of its prefix
  const std::string prefix = file.prefix.value_or("");
  const std::uint64_t base = file.revision;
  file.prefix = prefix;
  const bool needs_all = has_all && (arguments.rules.remove || arguments.rules.merge);
  const std::string range = needs_all ? prefix : common_beginning(file);
  PrefixPages present(client, range, 0);
  ImportStates states{std::move(file), arguments.format == FileFormat::kDirectory, std::ref(present)};
  if (base != 0) states.exported = PrefixPages(client, range, base);
  auto plan = plan_import(std::move(states), arguments.rules);
  if (!plan) return tl::unexpected(plan.error());
  plan->left_out.count = has_all ? plan->left_out.count + present.count_others(prefix) : 0;
  return PlannedImport{prefix, base, present.revision(), *std::move(plan)};
}

/// On stderr, after what was written.
void tell_of_plan(const ImportPlan& plan, const ImportArguments& arguments, std::uint64_t revision) {
  if (plan.both.count != 0) {
    complain(count_text(plan.both.count) + " that other clients changed after revision " +
             std::to_string(revision) +
             ": the import overwrites these changes; use import --merge to keep such changes");
    tell_of(plan.both, arguments, revision);
  }
  if (const auto& [examples, count] = plan.left_out; count != 0) {
    complain(count_text(count) + " not in the file left unchanged" +
             (examples.empty() ? "" : ", such as " + printable_excerpt(examples.front())) +
             "; use --delete to delete such keys, and add --dry-run to list them first");
  }
}

int import_keys(Context& context, const ImportArguments& arguments) {
  std::string recorded_prefix;
  auto keys = read_keys(arguments, recorded_prefix);
  if (!keys) {
    complain(keys.error().message);
    return kUsage;
  }
  client::Client client = context.connect();
  auto planned = compare_with_cluster(client, arguments, std::move(*keys));
  if (!planned) return fail(planned.error());
  auto& [prefix, base_revision, present_revision, plan] = *planned;
  if (arguments.rules.merge && plan.both.count != 0) {
    complain(arguments.name() + " changes " + count_text(plan.both.count) +
             " that other clients have also changed since revision " + std::to_string(base_revision) +
             "; nothing was written. To keep a value in the PRESENT column, copy it into the file. To use "
             "the file's value, set it with holdfast put. Then import again");
    tell_of(plan.both, arguments, base_revision);
    return kRefused;
  }
  const std::string name = prefix.empty() ? "keys" : printable(prefix);
  const Difference difference{name + " at revision " + std::to_string(present_revision),
                              joined(arguments.paths, " + "),
                              present_revision,
                              0,
                              std::exchange(plan.changes, {}),
                              std::exchange(plan.skipped, {})};
  const int status = write_or_show(context, client, difference, arguments.write, {.prefixes = {prefix}});
  if (status != kDone && status != kRejectedByFollower && status != kUnconfirmed) return status;
  tell_of_plan(plan, arguments, base_revision);
  if (arguments.prefix) warn_about_prefix(*arguments.prefix, recorded_prefix, difference.changes);
  return status;
}

}  // namespace

void add_import_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<ImportArguments>();
  CLI::App* command = app.add_subcommand(
      "import", "Import keys from an export, or from a JSON, YAML, TOML, properties or dotenv file");
  command
      ->add_option("PATH", arguments->paths,
                   "File to read, or a directory with --format dir; - is standard input. Later files "
                   "override earlier ones")
      ->required();
  command
      ->add_option(
          "--prefix", arguments->prefix,
          "Prefix to prepend to each key, such as app/ (default: the prefix recorded in a JSON export)")
      ->type_name("PREFIX");
  add_import_format(*command, arguments->format);
  add_document_selection(*command, arguments->documents);
  command->add_flag("--index-lists", arguments->index_lists,
                    "Store a list as the keys name[0], name[1] and so on, for Spring Cloud Consul (default: "
                    "one key with JSON)");
  command->add_flag("--merge", arguments->rules.merge,
                    "Apply only the edits made to the file since its export. Fails if other clients have "
                    "changed the same keys");
  add_point_in_time(*command, "--base", arguments->base,
                    "Revision or time of the export (default: the revision recorded in a JSON export)");
  command->add_flag("--delete", arguments->rules.remove,
                    "Delete keys that have the prefix but are not in the file");
  command->add_flag(kIncludeHeldOption, arguments->rules.include_held,
                    "Also write and delete keys that belong to a lease, or to a Consul session, lock or "
                    "semaphore. This can give a lock two holders");
  add_write_options(*command, arguments->write);
  choose(command, chosen, arguments, import_keys);
}

}  // namespace holdfast::cli
