#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/keys/file_format.h"
#include "holdfast/result.h"

/// Spring Boot's rules for the documents of a file: which are active, and which names mean the same setting.
namespace holdfast::cli {

using Profiles = std::set<std::string>;

/// The same for all spellings of a name, and for all elements of a list: "a.maxsize" for "a/max-size" and for
/// "a.maxSize[0].b".
std::string setting_identity(std::string_view name);

/// True if the first number in brackets is not 0, as in "codes[404]". Such a name alone does not replace a
/// list, because it can be the key of a map.
bool has_nonzero_index(std::string_view name);

/// Explains FileDocument::ignored_separator, in a phrase that follows the name of the file.
std::string describe_ignored_separator(std::size_t line);

/// True if the key is a condition for its document, such as spring.config.activate.on-profile.
bool is_activation_key(std::string_view name);

struct Activation {
  std::vector<std::string> expressions = {};  ///< one of them must match, unless there are none
  bool needs_platform = false;                ///< the document has on-cloud-platform
  bool is_legacy = false;                     ///< the expressions are from spring.profiles

  bool is_conditional() const { return needs_platform || !expressions.empty(); }
};
Activation activation_of(const FileDocument& document);

/// Returns `chosen` with the profiles that spring.profiles.group and spring.profiles.include add.
/// "default" alone means no profile, so spring.profiles.default applies unless a profile is included.
/// Adds the names of the groups to `mentioned`.
Profiles expand_profiles(const std::vector<std::string>& chosen, const FileDocuments& documents,
                         Profiles& mentioned);

enum class ProfileMatch {
  kNo,
  kYes,
  /// For spring.profiles, Spring Boot 2 needs one item to match. Spring Boot 1 needs all negated names to
  /// match, and one of the other items.
  kDependsOnVersion,
};

/// Evaluates expressions such as "prod & !(eu | us)", and adds their names to `mentioned`.
/// Errors: kInvalidArgument, if an expression is malformed.
client::Result<ProfileMatch> match_profiles(const Activation& activation, const Profiles& active,
                                            Profiles& mentioned);

}  // namespace holdfast::cli
