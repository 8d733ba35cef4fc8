#include "client/cpp/calls/login.h"

#include <utility>

#include "base/text.h"
#include "client/cpp/calls/caller.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {

/// Each try slows down this user's logins from this host.
constexpr milliseconds kAfterWrongPassword{5000};
/// A cluster that only warns refuses nobody, and so does not tell a client that it can log in.
constexpr milliseconds kWhileAuthIsOff{60'000};

}  // namespace

kj::Promise<Result<LoginToken>> log_in(Caller& caller, std::string user, std::string password,
                                       Instant deadline, bool serializable) {
  const Request about = for_any_release({.what = "log in", .deadline = deadline, .is_login = true});
  return caller.call<LoginToken>(
      about, [user = std::move(user), password = std::move(password), serializable](const Attempt& attempt) {
        auto request = attempt.link.auth().logInRequest();
        attempt.fill(request.initCall());
        request.setUser(as_text(user));
        request.setPassword(as_text(password));
        request.setSerializable(serializable);
        return ask_for_outcome<LoginToken>(kj::mv(request), [](schema::Auth::Token::Reader ok) {
          return LoginToken{string_of(ok.getToken()), time_of(ok.getRefreshAfterMs())};
        });
      });
}

Login::Login(Caller& caller, const client::Credentials& credentials, milliseconds timeout,
             Callback<void(const Error&)> on_rejected, Callback<void(std::string)> warn)
    : caller_(caller),
      user_(credentials.user),
      is_serializable_(credentials.serializable_login),
      timeout_(timeout),
      has_rejection_handler_(credentials.on_rejected != nullptr),
      on_rejected_(std::move(on_rejected)),
      warn_(std::move(warn)),
      password_(Secret::password_of(credentials)),
      configured_token_(Secret::token_of(credentials)),
      token_(trimmed(credentials.token)),
      is_due_(!user_.empty() && credentials.token.empty()) {}

void Login::look_again() {
  if (password_.value().empty() || is_under_way_) return;
  if (!token_.empty() && refresh_at_ == Instant::max()) return;
  if (now() < (token_.empty() ? tried_at_ + kWhileAuthIsOff : refresh_at_)) return;
  reload_password();
  begin();
}

kj::Promise<Result<void>> Login::ensure() {
  if (!is_due_) return Result<void>();
  if (!is_under_way_) {
    reload_password();
    if (failure_ && failure_->code == Errc::kWrongPassword && now() < tried_at_ + kAfterWrongPassword)
      return Result<void>(fail(*failure_));
    begin();
  }
  return trying_.addBranch().then([this] { return failure_ ? fail(*failure_) : Result<void>(); });
}

void Login::begin() {
  is_under_way_ = true;
  auto take = [this](Result<LoginToken> got) {
    is_under_way_ = false;
    tried_at_ = now();
    // A client may have its password before the cluster has users, or a version that knows of them.
    if (!got && got.error().code != Errc::kAuthOff && got.error().code != Errc::kNotEnabled) {
      failure_ = got.error();
      if (refresh_at_ != Instant::max()) refresh_at_ = now() + kAfterWrongPassword;  // the old login stays
      if (failure_->code == Errc::kWrongPassword && password_.value().empty())
        failure_->message = "user " + user_ + " was specified without a password or a token";
      if (failure_->code == Errc::kWrongPassword) log_rejection(*failure_);
      return;
    }
    failure_.reset();
    is_due_ = is_rejection_logged_ = false;
    token_ = got ? got->text : "";
    refresh_at_ = got && got->refresh_after.count() > 0 ? now() + got->refresh_after : Instant::max();
  };
  trying_ = try_password(now() + timeout_).then(kj::mv(take)).fork();
}

/// Also tries a password that was written to the file during the login.
kj::Promise<Result<LoginToken>> Login::try_password(Instant deadline) {
  return log_in(caller_, user_, password_.value(), deadline, is_serializable_)
      .then([this, deadline](Result<LoginToken> token) -> kj::Promise<Result<LoginToken>> {
        const bool is_wrong = !token && token.error().code == Errc::kWrongPassword;
        if (is_wrong && now() < deadline && reload_password()) return try_password(deadline);
        return token;
      });
}

/// A secret that can be replaced is reported to the application's handler instead, if there is a handler.
void Login::log_rejection(const Error& error) {
  if (has_rejection_handler_ && secret_rejected_by(error.code)->has_source()) return;
  if (std::exchange(is_rejection_logged_, true)) return;
  warn_("the cluster rejected the login" + (user_.empty() ? "" : " of user " + user_) + ": " + error.message);
}

bool Login::reload_password() {
  if (!password_.reload()) return false;
  failure_.reset();
  is_rejection_reported_ = is_user_removed_ = false;
  return true;
}

bool Login::reload_token() {
  if (!configured_token_.reload()) return false;
  token_ = trimmed(configured_token_.value());
  tried_at_ = now();
  is_rejection_logged_ = is_rejection_reported_ = is_user_removed_ = false;
  return true;
}

bool Login::retries_after(Errc code, Instant sent_at) {
  if (!is_access_refusal(code) || code == Errc::kWrongPassword) return false;
  if (sent_at < tried_at_) return true;  // there is a newer token
  if (code == Errc::kInvalidToken && reload_token()) return true;
  if (password_.value().empty() || (code == Errc::kPermissionDenied && !token_.empty())) return false;
  return is_due_ = true;
}

const Secret* Login::secret_rejected_by(Errc code) const {
  if (code == Errc::kWrongPassword) return &password_;
  return code == Errc::kInvalidToken ? &configured_token_ : nullptr;
}

bool Login::awaits_rotation(const Error& error) {
  const Secret* const secret = secret_rejected_by(error.code);
  // A client with a password replaces a rejected token by logging in.
  if (error.code == Errc::kInvalidToken && password_.value().empty()) log_rejection(error);
  if (secret == nullptr || !secret->has_source() || is_user_removed_) return false;
  if (!std::exchange(is_rejection_reported_, true)) on_rejected_(error);
  return true;
}

bool Login::awaits_rewrite(Errc code) const {
  const Secret* const secret = secret_rejected_by(code);
  return secret != nullptr && secret->is_being_rewritten();
}

void Login::password_changed(const std::string& user, std::string password) {
  if (user != user_ || password_.has_source()) return;
  password_.set(std::move(password));
  failure_.reset();
}

}  // namespace holdfast::sdk
