#pragma once

#include <kj/async.h>

#include <optional>
#include <string>

#include "base/result.h"
#include "base/time.h"
#include "holdfast/users.h"

namespace holdfast::sdk {

class Caller;

/// Errors: kWrongPassword, kAuthOff.
kj::Promise<Result<std::string>> log_in(Caller& caller, std::string user, std::string password,
                                        Instant deadline);

/// The token that a client's calls show, and a new one when members refuse it. Thread: the I/O thread.
class Login {
 public:
  Login(Caller& caller, client::Credentials credentials, milliseconds timeout);

  /// Empty: there is none, or none is needed.
  const std::string& token() const { return credentials_.token; }
  bool is_due() const { return is_due_; }
  /// While no login was needed: tries one in the background, once a minute.
  void look_again();
  /// Logs in if that is due, once for all who wait. Errors: kWrongPassword; no member served in time.
  kj::Promise<Result<void>> ensure();
  /// A call that was sent at `sent_at` ended so. Returns: true if it is worth repeating after ensure().
  bool retries_after(Errc code, Instant sent_at = kNever);

 private:
  void begin();

  Caller& caller_;
  client::Credentials credentials_;
  const milliseconds timeout_;
  bool is_due_;
  bool is_under_way_ = false;
  Instant tried_at_ = Instant::min();  ///< when the last try ended
  std::optional<Error> failure_;       ///< of that
  kj::ForkedPromise<void> trying_ = nullptr;
};

}  // namespace holdfast::sdk
