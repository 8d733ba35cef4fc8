#include "server/options/security_options.h"

#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "auth/permission_index.h"
#include "base/read_file.h"
#include "base/text.h"
#include "base/unicode.h"
#include "state/operations/checks.h"

namespace holdfast::server {

namespace {

constexpr std::size_t kMinPeerSecretBytes = 32;

Result<std::string> read_peer_secret(const std::string& path, bool may_be_absent) {
  const auto wrong_size = [&path] {
    return fail(
        Errc::kInvalidArgument,
        path + " must contain 32 to 1024 random bytes; create it with: head -c 32 /dev/urandom >" + path);
  };
  const auto bytes = read_file(path, 2 * limits::kKiB);
  if (!bytes && bytes.error() == ENOENT && may_be_absent) return std::string();
  if (!bytes && bytes.error() == EFBIG) return wrong_size();
  if (!bytes) return fail(Errc::kInvalidArgument, path + " cannot be read: " + std::strerror(bytes.error()));
  // A newline or a byte order mark does not change a secret that is text.
  std::string_view secret = *bytes;
  if (is_utf8(secret)) secret = trimmed(without_byte_order_mark(secret));
  if (secret.empty() && may_be_absent) return std::string();
  if (secret.size() < kMinPeerSecretBytes || secret.size() > limits::kKiB) return wrong_size();
  return std::string(secret);
}

Result<void> apply_peer_secret_file(const std::string& path, Options& options) {
  auto secret = read_peer_secret(path, /*may_be_absent=*/false);
  if (!secret) return fail(secret.error());
  options.peer_secret = peer::Keyring(*std::move(secret));
  options.peer_secret_files.primary = path;
  return {};
}

Result<void> apply_peer_extra_secret_file(const std::string& path, Options& options) {
  PeerSecretFiles& files = options.peer_secret_files;
  if (options.peer_secret.empty())
    return fail(Errc::kInvalidArgument, "this option requires --peer-secret-file");
  if (path.empty()) return fail(Errc::kInvalidArgument, "the path of the extra secret is empty");
  for (const std::string& file : {files.primary, path}) {
    if (!path_for_rereading(file).empty()) continue;
    return fail(Errc::kInvalidArgument,
                file + " is not a regular file; with this option, the member rereads both secret files");
  }
  files.extra = path;
  auto secrets = read_peer_secrets(files);
  if (!secrets) return fail(secrets.error());
  options.peer_secret.replace(*std::move(secrets));
  return {};
}

Result<void> apply_peer_secret_mode(const std::string& text, Options& options) {
  if (text != "optional" && text != "required")
    return fail(
        Errc::kInvalidArgument,
        "must be optional or required; put the secret itself in the file named by --peer-secret-file");
  if (options.peer_secret.empty())
    return fail(Errc::kInvalidArgument, "this option requires --peer-secret-file");
  options.is_peer_secret_optional = text == "optional";
  return {};
}

Result<void> read_password_into(const std::string& path, std::string& out) {
  auto password = read_secret_file(path);
  if (!password) return fail(password.error());
  out = *std::move(password);
  return state::check_size("the password", out.size(), limits::kMaxPasswordBytes);
}

Result<void> apply_operator_user(const std::string& name, Options& options) {
  if (auto valid = state::check_name("the user's name", name); !valid) return valid;
  if (name == auth::kRoot)
    return fail(Errc::kInvalidArgument, "use another name than root, whose option is --root-password-file");
  options.users.operator_name = name;
  return {};
}

}  // namespace

std::vector<OptionValue> options_of_peer_secret() {
  return {
      {"peer-secret-file", "FILE",
       "File with a shared secret of 32 to 1024 random bytes, which authenticates members to each other "
       "without TLS. Use the same secret on every member",
       apply_peer_secret_file},
      {"peer-extra-secret-file", "FILE",
       "File with a second secret that this member accepts, for rotating the shared secret. The file may be "
       "missing or empty. With this option, the member rereads both files every second",
       apply_peer_extra_secret_file},
      {"peer-secret", "MODE",
       "Whether other members must have the shared secret: required or optional. Use optional while you roll "
       "out the secret [required]",
       apply_peer_secret_mode},
  };
}

std::vector<OptionValue> options_of_users() {
  return {
      {"root-password-file", "FILE",
       "Create the user root with the password in this file and enable authentication before a new cluster "
       "serves clients. Use it on every member. It does not change an existing cluster",
       [](const std::string& path, Options& options) {
         return read_password_into(path, options.users.root_password);
       }},
      {"operator-user", "NAME",
       "With --root-password-file, also create this user, and a role of the same name that administers the "
       "cluster",
       apply_operator_user},
      {"operator-password-file", "FILE", "File with the password of --operator-user",
       [](const std::string& path, Options& options) {
         return read_password_into(path, options.users.operator_password);
       }},
      {"restore-passwords", "",
       "With --restore, replace the backup's passwords of root and --operator-user with those in the "
       "password files. Takes effect once, as part of the restore",
       [](const std::string& text, Options& options) {
         return apply_switch(text, options.users.restores_passwords);
       }},
  };
}

Result<void> check_users(const Options& options) {
  const UserOptions& users = options.users;
  if (users.operator_name.empty() != users.operator_password.empty())
    return fail(Errc::kInvalidArgument, "--operator-user and --operator-password-file must be set together");
  if (users.root_password.empty() && !users.operator_name.empty())
    return fail(Errc::kInvalidArgument, "--operator-user requires --root-password-file FILE");
  if (users.root_password.empty() && users.restores_passwords)
    return fail(Errc::kInvalidArgument, "--restore-passwords requires --root-password-file FILE");
  // A member that joins can share the options of the restored members, except for --restore.
  if (users.restores_passwords && options.restore.empty() && options.join.empty()) {
    return fail(Errc::kInvalidArgument,
                "--restore-passwords requires --restore FILE; to change a password in a running cluster, "
                "run: holdfast user passwd USER");
  }
  return {};
}

Result<peer::Keyring::Secrets> read_peer_secrets(const PeerSecretFiles& files) {
  auto primary = read_peer_secret(files.primary, /*may_be_absent=*/false);
  if (!primary) return fail(primary.error());
  auto extra = read_peer_secret(files.extra, /*may_be_absent=*/true);
  if (!extra) return fail(extra.error());
  return peer::Keyring::Secrets{*std::move(primary), *std::move(extra)};
}

}  // namespace holdfast::server
