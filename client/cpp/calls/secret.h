#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "base/time.h"
#include "holdfast/users.h"

namespace holdfast::sdk {

/// Reads the files of the secrets that are not set, and forgets the paths that cannot be read again.
/// Errors: kInvalidArgument.
Result<void> load_secret_files(client::Credentials& credentials);

/// A password or token, and the source that provides a replacement. Thread: the I/O thread.
class Secret {
 public:
  static Secret password_of(const client::Credentials& credentials);
  static Secret token_of(const client::Credentials& credentials);

  const std::string& value() const { return value_; }
  void set(std::string value) { value_ = std::move(value); }
  bool has_source() const { return source_ != nullptr; }
  /// Returns: whether the value changed. A source that cannot be read leaves the value as it is.
  bool reload();
  /// Whether the source has just become unreadable, as a file does while it is rewritten in place.
  bool is_being_rewritten() const;

 private:
  using Source = std::function<std::optional<std::string>(const std::string& current)>;

  Secret(std::string value, Source source) : value_(std::move(value)), source_(std::move(source)) {}
  static Source file_source(const std::string& path);

  std::string value_;
  Source source_;
  std::optional<Instant> unreadable_since_;
};

}  // namespace holdfast::sdk
