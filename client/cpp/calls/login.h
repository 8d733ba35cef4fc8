#pragma once

#include <kj/async.h>

#include <optional>
#include <string>

#include "base/callback.h"
#include "base/result.h"
#include "base/time.h"
#include "client/cpp/calls/secret.h"
#include "holdfast/users.h"

namespace holdfast::sdk {

class Caller;

struct LoginToken {
  std::string text;
  milliseconds refresh_after{0};  ///< zero: the login lasts as long as it is used
};

/// Errors: kWrongPassword, kAuthOff.
kj::Promise<Result<LoginToken>> log_in(Caller& caller, std::string user, std::string password,
                                       Instant deadline, bool serializable = false);

/// The pause between attempts of work that waits for a rejected secret to be replaced.
constexpr milliseconds kRotationRetryInterval{500};

/// The token that a client's calls show, and a new one when members refuse it. Thread: the I/O thread.
class Login {
 public:
  Login(Caller& caller, const client::Credentials& credentials, milliseconds timeout,
        Callback<void(const Error&)> on_rejected, Callback<void(std::string)> warn);

  /// Empty: there is none, or none is needed.
  const std::string& token() const { return token_; }
  bool is_due() const { return is_due_; }
  /// Logs in in the background: before a JWT expires, and once a minute while no login was needed.
  void look_again();
  /// Logs in if that is due, once for all who wait. Errors: kWrongPassword; no member served in time.
  kj::Promise<Result<void>> ensure();
  /// A call that was sent at `sent_at` ended so. Returns: true if it is worth repeating after ensure().
  bool retries_after(Errc code, Instant sent_at);
  /// Whether `error` rejects a secret that can be replaced, so that long-running work should keep trying.
  /// Reports each such secret to `on_rejected` once.
  bool awaits_rotation(const Error& error);
  /// Whether `code` rejects a secret whose file is probably being rewritten, so that a call should wait.
  bool awaits_rewrite(Errc code) const;
  /// No new secret is expected for a user who was removed.
  void user_removed() { is_user_removed_ = true; }
  void password_changed(const std::string& user, std::string password);

 private:
  void begin();
  kj::Promise<Result<LoginToken>> try_password(Instant deadline);
  void log_rejection(const Error& error);
  bool reload_password();
  bool reload_token();
  /// Returns: null if `code` does not reject a secret.
  const Secret* secret_rejected_by(Errc code) const;

  Caller& caller_;
  const std::string user_;
  const bool is_serializable_;
  const milliseconds timeout_;
  const bool has_rejection_handler_;  ///< the application has set Credentials::on_rejected
  Callback<void(const Error&)> on_rejected_;
  Callback<void(std::string)> warn_;
  Secret password_;
  Secret configured_token_;
  std::string token_;                 ///< the configured token, or that of the last login
  bool is_rejection_logged_ = false;  ///< since the last successful login, or the last new token
  // Both apply to the current secret.
  bool is_rejection_reported_ = false;
  bool is_user_removed_ = false;

  bool is_due_;
  bool is_under_way_ = false;
  Instant tried_at_ = Instant::min();  ///< when the last try ended, or the token was reloaded
  Instant refresh_at_ = Instant::max();
  std::optional<Error> failure_;  ///< of the last try
  kj::ForkedPromise<void> trying_ = nullptr;
};

}  // namespace holdfast::sdk
