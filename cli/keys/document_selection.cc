#include "cli/keys/document_selection.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <utility>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/keys/spring_profiles.h"
#include "cli/output.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

constexpr std::size_t kMaxListedDocuments = 10;
constexpr const char* kHowToSelect =
    "choose with --profile NAME (--profile default for no profile) or --document NUMBER";

/// "has 2 documents (1: line 1; 2: line 4, profile dev)"
std::string list_documents(const FileDocuments& documents) {
  std::vector<std::string> items;
  for (std::size_t i = 0; i < std::min(documents.size(), kMaxListedDocuments); ++i) {
    const std::string profiles = joined(activation_of(documents[i]).expressions, ",");
    items.push_back(std::to_string(i + 1) + ": line " + std::to_string(documents[i].line) +
                    (profiles.empty() ? "" : ", profile " + excerpt(profiles, 0, 40)));
  }
  if (documents.size() > items.size()) items.emplace_back("...");
  return "has " + quantity_text(documents.size(), "document") + " (" + joined(items, "; ") + ")";
}

void add_document_warning(KeySet& keys, const std::string& warning) {
  if (keys.warnings.size() < kMaxListedDocuments) keys.warnings.push_back(warning);
}

/// Leaves the names that `keys` already contains in the document.
void move_document(FileDocument& document, KeySet& keys) {
  if (keys.values.empty()) keys.values.swap(document.values);
  keys.values.merge(document.values);
  keys.nulls.insert(keys.nulls.end(), document.nulls.begin(), document.nulls.end());
  for (const std::string& warning : document.warnings) add_document_warning(keys, warning);
}

/// Also for documents that are not imported, because the separator can be the reason for that.
void warn_about_separators(const FileDocuments& documents, const DocumentSelection& selection, KeySet& keys) {
  for (const FileDocument& document : documents) {
    if (document.ignored_separator == 0) continue;
    if (!selection.numbers.empty() || activation_of(document).is_conditional())
      add_document_warning(keys, describe_ignored_separator(document.ignored_separator));
  }
}

client::Result<void> join_all_documents(FileDocuments& documents, FileFormat format, KeySet& keys) {
  const std::string list = list_documents(documents);
  if (format == FileFormat::kYaml && documents.size() > 1) return invalid(list + "; " + kHowToSelect);
  if (std::ranges::any_of(documents, &Activation::is_conditional, activation_of))
    keys.warnings.push_back(list + ", and the import ignores all conditions; " + kHowToSelect);
  for (FileDocument& document : documents) {
    move_document(document, keys);
    if (document.values.empty()) continue;
    return invalid(list + ", and several define " + printable_excerpt(document.values.begin()->first) + "; " +
                   kHowToSelect);
  }
  return {};
}

void warn_about_placeholders(const Profiles& profiles, KeySet& keys) {
  for (const std::string& profile : profiles) {
    if (profile.find("${") == std::string::npos) continue;
    add_document_warning(
        keys, "names the profile " + printable_excerpt(profile) +
                  ", but placeholders are not resolved; list the profiles in --profile, or use --document");
  }
}

/// Returns: the numbers of the active documents. Adds warnings to `keys`.
client::Result<std::set<std::uint64_t>> find_active_documents(const FileDocuments& documents,
                                                              const DocumentSelection& selection,
                                                              KeySet& keys) {
  const std::vector<std::string>& profiles = selection.files ? selection.files->active : selection.profiles;
  Profiles mentioned = {"default"};
  const Profiles active = expand_profiles(profiles, documents, mentioned);
  std::set<std::uint64_t> numbers;
  for (std::size_t i = 0; i < documents.size(); ++i) {
    const Activation activation = activation_of(documents[i]);
    const auto match = match_profiles(activation, active, mentioned);
    if (!match) return line_error(documents[i].line, match.error().message);
    if (*match == ProfileMatch::kNo) continue;
    if (*match == ProfileMatch::kYes && !activation.needs_platform) {
      numbers.insert(i + 1);
      continue;
    }
    const char* const limit = activation.needs_platform
                                  ? " to a cloud platform"
                                  : " with a negation in spring.profiles that only Spring Boot 2 would match";
    add_document_warning(keys, "limits document " + std::to_string(i + 1) + limit +
                                   ", so --profile skips it; use --document to import it");
  }
  warn_about_placeholders(active, keys);
  warn_about_placeholders(mentioned, keys);
  if (numbers.empty()) return invalid(list_documents(documents) + ", and --profile selects no document");
  if (selection.files != nullptr) {
    selection.files->active.assign(active.begin(), active.end());
    selection.files->mentioned.merge(mentioned);
    return numbers;
  }
  for (const std::string& profile : profiles) {
    if (mentioned.contains(profile)) continue;
    add_document_warning(keys, "does not mention --profile " + printable_excerpt(profile) + "; it " +
                                   list_documents(documents));
  }
  return numbers;
}

using Identity = std::string (*)(std::string_view name);

/// "hosts" for "hosts[1]/port".
std::string without_index(std::string_view name) {
  const std::size_t open = name.find('[');
  const std::size_t end = name.find_first_not_of("0123456789", open + 1);
  const bool has_index = open < end && end < name.size() && end > open + 1 && name[end] == ']';
  return std::string(has_index ? name.substr(0, open) : name);
}

/// Removes the names whose setting a later document defines. A list is one setting, so its elements all come
/// from the same document. The names are grouped by a hash, because storing all identities would almost
/// double the memory for a large file.
void remove_overridden(FileDocuments& documents, const std::set<std::uint64_t>& numbers, Identity identity) {
  struct Entry {
    std::size_t hash;
    FileDocument* document;
    const std::string* name;
  };
  std::vector<Entry> entries;
  for (auto number = numbers.rbegin(); number != numbers.rend(); ++number) {
    FileDocument& document = documents[*number - 1];
    const auto add = [&](const std::string& name) {
      entries.push_back({std::hash<std::string>()(identity(name)), &document, &name});
    };
    for (const auto& [name, value] : document.values) add(name);
    for (const std::string& name : document.nulls) add(name);
  }
  std::ranges::stable_sort(entries, {}, &Entry::hash);
  std::map<std::string, const FileDocument*> owners;  // by identity, for the current hash
  std::size_t current_hash = 0;
  for (const auto& [hash, document, name] : entries) {
    if (std::exchange(current_hash, hash) != hash) owners.clear();
    const FileDocument*& owner = owners[identity(*name)];
    if (owner == nullptr && !has_nonzero_index(*name)) owner = document;
    if (owner == nullptr || owner == document) continue;
    if (const auto found = document->values.find(*name); found != document->values.end())
      document->values.erase(found);
  }
}

void overlay_documents(FileDocuments& documents, const std::set<std::uint64_t>& numbers, Identity identity,
                       KeySet& keys) {
  if (numbers.size() > 1) remove_overridden(documents, numbers, identity);
  for (auto number = numbers.rbegin(); number != numbers.rend(); ++number)
    move_document(documents[*number - 1], keys);
  std::erase_if(keys.values, [](const auto& entry) { return is_activation_key(entry.first); });
}

client::Result<void> join_selected_documents(FileDocuments& documents, const DocumentSelection& selection,
                                             KeySet& keys) {
  for (const std::uint64_t number : selection.numbers) {
    if (number == 0 || number > documents.size())
      return invalid(list_documents(documents) + ", so --document " + std::to_string(number) +
                     " does not exist");
  }
  const auto numbers =
      selection.profiles.empty() ? selection.numbers : find_active_documents(documents, selection, keys);
  if (!numbers) return tl::unexpected(numbers.error());
  overlay_documents(documents, *numbers, setting_identity, keys);
  return {};
}

}  // namespace

void add_document_selection(CLI::App& command, DocumentSelection& target) {
  using Lists = std::vector<std::string>;
  const auto read_profiles = [&target](const Lists& lists) {
    target.profiles = split_list(joined(lists, ","));
    for (const std::string& name : target.profiles) {
      if (name.empty() || name.find_first_of("()&|!") != std::string::npos)
        refuse_word("--profile", name, "the name of a profile, such as prod");
    }
  };
  const auto read_numbers = [&target](const Lists& lists) {
    for (const std::string& number : split_list(joined(lists, ",")))
      target.numbers.insert(parse_number("--document", number));
  };
  CLI::Option* const profile = command.add_option_function<Lists>(
      "--profile", read_profiles,
      "Import the YAML or properties documents that apply to these Spring profiles, such as prod,eu");
  profile->type_name("NAMES")->allow_extra_args(false);
  CLI::Option* const document = command.add_option_function<Lists>(
      "--document", read_numbers,
      "Import these YAML or properties documents, such as 1,3. Later documents override earlier ones");
  document->type_name("NUMBERS")->allow_extra_args(false)->excludes(profile);
}

client::Result<KeySet> select_documents(FileDocuments documents, const DocumentSelection& selection,
                                        FileFormat format) {
  KeySet keys;
  if (documents.empty()) return keys;
  warn_about_separators(documents, selection, keys);
  auto done = selection.empty() ? join_all_documents(documents, format, keys)
                                : join_selected_documents(documents, selection, keys);
  if (done) return keys;
  // A warning explains why a selected document is missing.
  if (!selection.empty() && !keys.warnings.empty())
    done.error().message += "; the file " + keys.warnings.front();
  return tl::unexpected(done.error());
}

KeySet overlay_files(std::vector<KeySet> files, bool has_spring_names) {
  FileDocuments documents;
  std::set<std::uint64_t> numbers;
  for (KeySet& file : files) {
    documents.push_back({.values = std::move(file.values), .nulls = std::move(file.nulls)});
    numbers.insert(documents.size());
  }
  KeySet keys;
  overlay_documents(documents, numbers, has_spring_names ? setting_identity : without_index, keys);
  return keys;
}

}  // namespace holdfast::cli
