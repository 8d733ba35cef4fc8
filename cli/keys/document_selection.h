#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "cli/keys/file_format.h"
#include "holdfast/result.h"

/// Chooses among the documents of a YAML or properties file, and combines them into one set of keys.
namespace holdfast::cli {

/// What the files of one import have in common.
struct ProfilesOfFiles {
  std::vector<std::string> active;  ///< includes the profiles that earlier files have added
  std::set<std::string> mentioned = {};
};

/// At most one of `profiles` and `numbers` is set.
struct DocumentSelection {
  std::vector<std::string> profiles = {};
  std::set<std::uint64_t> numbers = {};  ///< from 1
  ProfilesOfFiles* files = nullptr;      ///< set and updated if the import has several files

  bool empty() const { return profiles.empty() && numbers.empty(); }
};

/// --profile and --document
void add_document_selection(CLI::App& command, DocumentSelection& target);

/// Later documents override earlier ones, and their conditions are not imported. Without a selection, YAML
/// must have one document, and the separators in properties are comments, as they are for Java. Errors:
/// kInvalidArgument, a phrase that follows the name of the file.
client::Result<KeySet> select_documents(FileDocuments documents, const DocumentSelection& selection,
                                        FileFormat format);

/// Later files override earlier ones, in the same way as documents. Without `has_spring_names`, different
/// spellings are different settings.
KeySet overlay_files(std::vector<KeySet> files, bool has_spring_names);

}  // namespace holdfast::cli
