#pragma once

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

/// True if the key is a condition for its document, such as spring.config.activate.on-profile.
bool is_activation_key(std::string_view name);

struct Activation {
  std::vector<std::string> expressions = {};  ///< one of them must match, unless there are none
  bool needs_platform = false;                ///< the document has on-cloud-platform

  bool is_conditional() const { return needs_platform || !expressions.empty(); }
};
Activation activation_of(const FileDocument& document);

/// Returns `chosen` with the profiles that spring.profiles.group and spring.profiles.include add.
/// Adds the names of the groups to `mentioned`.
Profiles expand_profiles(const std::vector<std::string>& chosen, const FileDocuments& documents,
                         Profiles& mentioned);

/// Evaluates an expression such as "prod & !(eu | us)", and adds its names to `mentioned`.
/// Errors: kInvalidArgument, if the expression is malformed.
client::Result<bool> matches_profiles(std::string_view expression, const Profiles& active,
                                      Profiles& mentioned);

}  // namespace holdfast::cli
