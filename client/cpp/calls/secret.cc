#include "client/cpp/calls/secret.h"

#include "base/read_file.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {

constexpr milliseconds kMaxRewriteTime{1000};

Result<void> load_secret_file(const char* option, std::string& path, std::string& secret) {
  if (path.empty()) return {};
  if (secret.empty()) {
    auto loaded = read_secret_file(path);
    if (!loaded) return fail(Errc::kInvalidArgument, option + (": " + loaded.error().message));
    secret = *std::move(loaded);
  }
  path = path_for_rereading(path);
  return {};
}

}  // namespace

Result<void> load_secret_files(client::Credentials& credentials) {
  if (credentials.user.empty() && credentials.password.empty() && !credentials.password_file.empty())
    return fail(Errc::kInvalidArgument, "Credentials.password_file requires Credentials.user");
  auto loaded =
      load_secret_file("Credentials.password_file", credentials.password_file, credentials.password);
  if (!loaded) return loaded;
  return load_secret_file("Credentials.token_file", credentials.token_file, credentials.token);
}

Secret Secret::password_of(const client::Credentials& credentials) {
  return {credentials.password, file_source(credentials.password_file)};
}

Secret Secret::token_of(const client::Credentials& credentials) {
  return {credentials.token,
          credentials.reload_token ? credentials.reload_token : file_source(credentials.token_file)};
}

Secret::Source Secret::file_source(const std::string& path) {
  if (path.empty()) return nullptr;
  return [path](const std::string&) -> std::optional<std::string> {
    // Reading a pipe that has replaced the file would block the I/O thread.
    if (path_for_rereading(path).empty()) return std::nullopt;
    auto secret = read_secret_file(path);
    if (!secret) return std::nullopt;
    return *std::move(secret);
  };
}

bool Secret::reload() {
  if (!has_source()) return false;
  const std::optional<std::string> loaded = source_(value_);
  if (!loaded) {
    if (!unreadable_since_) unreadable_since_ = now();
    return false;
  }
  unreadable_since_.reset();
  return std::exchange(value_, *loaded) != *loaded;
}

bool Secret::is_being_rewritten() const {
  return unreadable_since_ && now() < *unreadable_since_ + kMaxRewriteTime;
}

}  // namespace holdfast::sdk
