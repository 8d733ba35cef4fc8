#include "cli/keys/document_selection.h"

#include <algorithm>
#include <cstddef>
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
  for (const std::string& warning : document.warnings) add_document_warning(keys, warning);
}

client::Result<KeySet> join_all_documents(FileDocuments& documents, FileFormat format) {
  KeySet keys;
  if (documents.size() == 1) {
    move_document(documents.front(), keys);
    return keys;
  }
  const std::string list = list_documents(documents);
  if (format == FileFormat::kYaml) return invalid(list + "; " + kHowToSelect);
  if (std::ranges::any_of(documents, &Activation::is_conditional, activation_of))
    keys.warnings.push_back(list + ", and all of them are imported; " + kHowToSelect);
  for (FileDocument& document : documents) {
    move_document(document, keys);
    if (document.values.empty()) continue;
    return invalid(list + ", and several define " + printable_excerpt(document.values.begin()->first) + "; " +
                   kHowToSelect);
  }
  return keys;
}

/// Returns: the numbers of the active documents. Adds warnings to `keys`.
client::Result<std::set<std::uint64_t>> find_active_documents(const FileDocuments& documents,
                                                              const std::vector<std::string>& profiles,
                                                              KeySet& keys) {
  Profiles mentioned = {"default"};
  const Profiles active = expand_profiles(profiles, documents, mentioned);
  std::set<std::uint64_t> numbers;
  for (std::size_t i = 0; i < documents.size(); ++i) {
    const Activation activation = activation_of(documents[i]);
    bool is_active = activation.expressions.empty();
    for (const std::string& expression : activation.expressions) {
      const auto matches = matches_profiles(expression, active, mentioned);
      if (!matches) return line_error(documents[i].line, matches.error().message);
      is_active = is_active || *matches;
    }
    if (is_active && activation.needs_platform) {
      add_document_warning(keys,
                           "limits document " + std::to_string(i + 1) +
                               " to a cloud platform, so --profile skips it; use --document to import it");
    } else if (is_active) {
      numbers.insert(i + 1);
    }
  }
  if (numbers.empty()) return invalid(list_documents(documents) + ", and --profile selects no document");
  for (const std::string& profile : profiles) {
    if (mentioned.contains(profile)) continue;
    add_document_warning(keys, "does not mention --profile " + printable_excerpt(profile) + "; it " +
                                   list_documents(documents));
  }
  return numbers;
}

/// A list is one setting, so its elements all come from the same document.
void overlay_documents(FileDocuments& documents, const std::set<std::uint64_t>& numbers, KeySet& keys) {
  std::set<std::string> overridden;
  for (auto number = numbers.rbegin(); number != numbers.rend(); ++number) {
    FileDocument& document = documents[*number - 1];
    std::erase_if(document.values, [&overridden](const auto& entry) {
      return is_activation_key(entry.first) || overridden.contains(setting_identity(entry.first));
    });
    if (*number != *numbers.begin()) {
      for (const auto& [name, value] : document.values) overridden.insert(setting_identity(name));
      for (const std::string& name : document.nulls) overridden.insert(setting_identity(name));
    }
    move_document(document, keys);
  }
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
  if (selection.empty()) return join_all_documents(documents, format);
  for (const std::uint64_t number : selection.numbers) {
    if (number == 0 || number > documents.size())
      return invalid(list_documents(documents) + ", so --document " + std::to_string(number) +
                     " does not exist");
  }
  const auto numbers = selection.profiles.empty()
                           ? selection.numbers
                           : find_active_documents(documents, selection.profiles, keys);
  if (!numbers) return tl::unexpected(numbers.error());
  overlay_documents(documents, *numbers, keys);
  return keys;
}

}  // namespace holdfast::cli
