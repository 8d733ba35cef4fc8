#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "holdfast/result.h"

namespace holdfast::cli {

/// Reads JSON with comments from left to right, and allocates only the strings that the caller asks for.
/// nlohmann-json needs up to 40 times the size of a file for its values, and even its SAX interface keeps
/// several copies of a long token.
///
/// Errors: kInvalidArgument, "is not valid JSON: line 3: ...", or the first error of a callback.
class JsonCursor {
 public:
  enum class Type { kObject, kArray, kString, kOther };

  /// `text` must be valid UTF-8 and outlive the cursor.
  explicit JsonCursor(std::string_view text) : text_(text) {}

  /// The type of the next value.
  Type peek();
  /// Requires: kObject. `field` must read or skip the field's value.
  client::Result<void> read_object(const std::function<client::Result<void>(const std::string& name)>& field);
  /// Requires: kArray. `element` must read or skip one value.
  client::Result<void> read_array(const std::function<client::Result<void>()>& element);
  /// Requires: kString.
  client::Result<std::string> read_string();
  /// Checks the next value of any type, and returns its text.
  client::Result<std::string_view> skip();
  /// Checks that no further value follows.
  client::Result<void> finish();

 private:
  /// Skips whitespace and comments. Returns the next character, or 0 at the end.
  char next();
  bool take(char expected);
  client::Result<void> read_items(char closer, const std::function<client::Result<void>()>& item);
  bool append_escape(std::string& text);
  bool skip_number();
  tl::unexpected<client::Error> syntax_error(const std::string& what) const;

  const std::string_view text_;
  std::size_t at_ = 0;
  int depth_ = 0;
};

}  // namespace holdfast::cli
