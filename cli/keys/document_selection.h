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

/// At most one of the fields is set.
struct DocumentSelection {
  std::vector<std::string> profiles = {};
  std::set<std::uint64_t> numbers = {};  ///< from 1

  bool empty() const { return profiles.empty() && numbers.empty(); }
};

/// --profile and --document
void add_document_selection(CLI::App& command, DocumentSelection& target);

/// Later documents override earlier ones, and their conditions are not imported. Without a selection, YAML
/// must have one document, and the separators in properties are comments, as they are for Java. Errors:
/// kInvalidArgument, a phrase that follows the name of the file.
client::Result<KeySet> select_documents(FileDocuments documents, const DocumentSelection& selection,
                                        FileFormat format);

}  // namespace holdfast::cli
