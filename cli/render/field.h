#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

/// The values that a template works with, and how a name is looked up among them.
namespace holdfast::cli {

struct Field;
/// The names that are visible in one iteration of a section.
using Scope = std::vector<Field>;
/// The scopes of all open sections, the innermost last.
using Scopes = std::vector<const Scope*>;

struct Field {
  enum class Kind {
    kMissing,
    kText,
    kNumber,  ///< or true or false
    kList,
    kJson,  ///< a JSON object or array, whose source is in `text`
  };
  std::string name = {};
  Kind kind = Kind::kMissing;
  std::string text = {};
  std::vector<Scope> items = {};
  /// The value of a key, metadata entry or environment variable, or a JSON number or boolean within one.
  bool is_setting = false;

  /// Whether a section is rendered. A setting of false or 0 counts as set if the section prints it.
  bool is_set(bool is_printed) const;
  /// `text` without a byte order mark and surrounding whitespace, which editors add to a file.
  std::string_view content() const;
};

Field text_field(const char* name, std::string text);
Field setting_field(const char* name, std::string text);
Field number_field(const char* name, std::uint64_t number);
Field flag_field(const char* name, bool is_set);
/// Adds `index`, `first` and `last` to each item.
Field list_field(const char* name, std::vector<Scope> items);

/// Stands for a key, tag, port or metadata entry that does not exist.
const Field& missing_field();

/// The scope in the section of a value that is not a list. The value is available as {{.}}.
Scope scope_of_value(const Field& value);

/// Also finds "meta.NAME", "ports.NAME" and "tags.NAME". Returns: null if the scope has no such name.
const Field* find_field(const Scope& scope, std::string_view name);
/// Searches from the innermost scope outward. Returns: null if no scope has the name.
const Field* look_up(const Scopes& scopes, std::string_view name);

/// The approximate number of bytes that the field has allocated.
std::size_t memory_of(const Field& field);

}  // namespace holdfast::cli
