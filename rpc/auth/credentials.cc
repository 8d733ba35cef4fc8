// The requests of rpc/auth/requests.h that verify, create or revoke passwords and tokens.

#include <algorithm>
#include <memory>
#include <utility>

#include "auth/token_id.h"
#include "rpc/auth/requests.h"
#include "rpc/auth/warn_list.h"
#include "rpc/propose.h"

namespace holdfast::rpc {

namespace {

/// Above this number of tokens, each new login costs a hash. The hash rate then limits how fast a client that
/// logs in for every request can add tokens.
constexpr std::size_t kMaxTokensForCachedLogins = limits::kMaxTokens / 2;

constexpr Duration kMaxOptionalBarrier = std::chrono::seconds(1);

/// A call that waits for password hashes.
struct PasswordCall {
  ServiceContext& context;
  CallOptions options;
  Instant deadline;
  Pending pending;

  Duration remaining() const { return std::max<Duration>(deadline - context.loop.now(), Duration(0)); }
  std::string host() const { return options.caller ? host_of(*options.caller) : ""; }
  const auth::AuthTable& table() const { return context.node.machine().auth(); }
  /// Empty if the user is unknown or has no password.
  std::string stored_hash(const std::string& name) const {
    const auth::User* const user = table().find(table().id_of(name));
    return user != nullptr ? user->password_hash : "";
  }
};
/// Owners: the callbacks of the call's current step.
using SharedPasswordCall = std::shared_ptr<PasswordCall>;

SharedPasswordCall password_call(ServiceContext& context, const CallOptions& options, Duration within,
                                 Pending pending) {
  return std::make_shared<PasswordCall>(
      PasswordCall{context, options, context.loop.now() + within, std::move(pending)});
}

Result<void> check_secrets(const ServiceContext& context) {
  if (context.gate.secrets() != nullptr) return {};
  return fail(Errc::kNotEnabled, "this member does not support password authentication");
}

Result<void> check_credentials_size(const std::string& user, const std::string& password) {
  return state::all_of(state::check_size("the user's name", user.size(), limits::kMaxNameBytes),
                       state::check_size("the password", password.size(), limits::kMaxPasswordBytes));
}

void write(ServiceContext& context, state::Operation operation, const CallOptions& options, Duration within,
           Pending pending) {
  propose<state::Done>(context, std::move(operation), options, within, std::move(pending),
                       [](Pending wanted, const state::Done& done) { wanted.end(Answer(done)); });
}

IssuedToken issued_token(const ServiceContext& context, const std::string& token) {
  return {token, auth::token_id(context.gate.secrets()->digest(token.substr(0, token.find('.'))))};
}

/// `reuse_key`: for Gate::remember_login(); empty: it is not remembered.
template <typename Reply>
void add_token(ServiceContext& context, state::AddToken add, CallOptions options, Duration within,
               Pending pending, const std::string& reuse_key = {}) {
  const std::string letters = context.gate.secrets()->new_token();
  add.hash = context.gate.secrets()->digest(letters);
  options.stamp = {};  // a remembered outcome would be that of other letters
  propose<Reply>(context, std::move(add), options, within, std::move(pending),
                 [&context, letters, reuse_key](Pending wanted, const Reply&) {
                   const std::string token =
                       letters + "." + std::to_string(context.node.machine().applied().value());
                   if (!reuse_key.empty()) context.gate.remember_login(reuse_key, token);
                   wanted.end(Answer(issued_token(context, token)));
                 });
}

// Each of the following steps runs `then` on success, and ends the call with the error otherwise.

/// Waits until this member has applied every acknowledged change to the users.
void after_read_barrier(const SharedPasswordCall& call, Callback<void()> then) {
  call->context.node.linearizable_read(call->remaining(),
                                       [call, then = std::move(then)](Result<void> confirmed) mutable {
                                         if (!confirmed) return call->pending.end(fail(confirmed.error()));
                                         if (call->pending.is_wanted()) then();
                                       });
}

/// The same if a quorum responds quickly. Otherwise `then` runs with this member's state as it is.
void after_optional_read_barrier(const SharedPasswordCall& call, Callback<void()> then) {
  if (!call->context.node.leader()) return then();
  call->context.node.linearizable_read(std::min(call->remaining() / 4, kMaxOptionalBarrier),
                                       [call, then = std::move(then)](const Result<void>&) mutable {
                                         if (call->pending.is_wanted()) then();
                                       });
}

PasswordQueue::Attempt queued_attempt(const SharedPasswordCall& call, std::string user,
                                      std::string password) {
  call->pending.reached(Pending::Point::kQueued);
  return {{call->host(), std::move(user)}, std::move(password), call->deadline, [call] {
            return call->pending.is_wanted();
          }};
}

void verify_password(const SharedPasswordCall& call, const std::string& user, const std::string& password,
                     bool always_hash, Callback<void(bool is_correct)> then) {
  auto verified = [call, user, then = std::move(then)](Result<bool> is_correct) mutable {
    if (!is_correct) return call->pending.end(fail(is_correct.error()));
    if (!*is_correct) call->context.gate.tell_wrong_password({call->host(), user});
    if (call->pending.is_wanted()) then(*is_correct);
  };
  call->context.gate.passwords().verify(
      {queued_attempt(call, user, password), call->stored_hash(user), always_hash, std::move(verified)});
}

void hash_password(const SharedPasswordCall& call, const std::string& password,
                   Callback<void(std::string)> then) {
  call->context.gate.passwords().hash(queued_attempt(call, "", password),
                                      [call, then = std::move(then)](Result<std::string> hash) mutable {
                                        if (!hash) return call->pending.end(fail(hash.error()));
                                        then(*std::move(hash));
                                      });
}

/// Warn mode must not break a client that has a wrong password. After kAuthOff, clients continue without a
/// login, as they do while authentication is off.
tl::unexpected<Error> reject_login(const PasswordCall& call, const std::string& user) {
  tl::unexpected<Error> wrong = state::wrong_password();
  if (call.table().mode() != auth::Mode::kWarn || !call.options.caller) return wrong;
  call.context.gate.warn_list().add_denial(*call.options.caller, call.table().id_of(user), wrong.value());
  return fail(Errc::kAuthOff,
              wrong.value().message + "; requests need no login while authentication only warns");
}

void log_in_locally(PasswordCall& call, const std::string& user, const std::string& verified_hash) {
  // The password can change during the verification.
  if (call.stored_hash(user) != verified_hash) return call.pending.end(state::wrong_password());
  const std::string token = call.context.gate.add_local_login(call.table().id_of(user), verified_hash);
  call.pending.end(Answer(issued_token(call.context, token)));
}

void log_in(const SharedPasswordCall& call, const LogIn& login) {
  if (call->table().mode() == auth::Mode::kOff) return call->pending.end(state::auth_off());
  if (auto able = check_secrets(call->context); !able) return call->pending.end(fail(able.error()));
  Gate& gate = call->context.gate;
  const std::string hash = call->stored_hash(login.user);
  std::string reuse_key;
  if (login.reuse) {
    reuse_key = call->host() + ' ' + std::to_string(call->table().id_of(login.user).value()) + ' ' +
                gate.passwords().fingerprint(hash, login.password);
  }
  // A remembered login is returned only after the verification, so that the rate limit covers the lookup.
  const bool always_hash =
      call->table().tokens().size() >= kMaxTokensForCachedLogins && !gate.find_login(reuse_key);
  verify_password(call, login.user, login.password, always_hash,
                  [call, user = login.user, is_local = login.serializable, hash, reuse_key](bool is_correct) {
                    if (!is_correct) return call->pending.end(reject_login(*call, user));
                    if (is_local) return log_in_locally(*call, user, hash);
                    if (const auto token = call->context.gate.find_login(reuse_key))
                      return call->pending.end(Answer(issued_token(call->context, *token)));
                    add_token<state::LeaseGranted>(call->context, {{}, user, limits::kLoginTtl, hash},
                                                   call->options, call->remaining(), std::move(call->pending),
                                                   reuse_key);
                  });
}

void change_password(const SharedPasswordCall& call, const ChangePassword& change) {
  const std::uint16_t level = call->context.node.machine().feature_level();
  if (auto able = state::all_of(state::check_level(state::level::kTokenRotation, level),
                                check_secrets(call->context));
      !able) {
    return call->pending.end(fail(able.error()));
  }
  auto replace = [call, user = change.user, current_hash = call->stored_hash(change.user)](std::string hash) {
    // The call has no authenticated user, so the call cannot use a session.
    call->options.stamp = {};
    write(call->context, state::ReplacePassword{user, current_hash, std::move(hash)}, call->options,
          call->remaining(), std::move(call->pending));
  };
  verify_password(call, change.user, change.current_password, /*always_hash=*/false,
                  [call, password = change.new_password, replace](bool is_correct) {
                    if (!is_correct) return call->pending.end(state::wrong_password());
                    hash_password(call, password, replace);
                  });
}

}  // namespace

Result<void> LogIn::validate() const {
  if (reuse && serializable) return fail(Errc::kInvalidArgument, "reuse and serializable cannot be combined");
  return check_credentials_size(user, password);
}

void LogIn::start(ServiceContext& context, const CallOptions& options, Duration within,
                  Pending pending) const {
  if (auto valid = validate(); !valid) return pending.end(fail(valid.error()));
  const auto call = password_call(context, options, within, std::move(pending));
  const auto after_barrier = serializable ? after_optional_read_barrier : after_read_barrier;
  after_barrier(call, [call, login = *this] { log_in(call, login); });
}

void LogOut::start(ServiceContext& context, const CallOptions& options, Duration within,
                   Pending pending) const {
  write(context, state::EndToken{options.caller ? options.caller->token_hash : ""}, options, within,
        std::move(pending));
}

void IssueToken::start(ServiceContext& context, const CallOptions& options, Duration within,
                       Pending pending) const {
  if (auto able = check_secrets(context); !able) return pending.end(fail(able.error()));
  add_token<state::Done>(context, {{}, user, ttl}, options, within, std::move(pending));
}

Result<void> ChangePassword::validate() const {
  if (new_password.empty()) return fail(Errc::kInvalidArgument, "the new password must not be empty");
  return state::all_of(check_credentials_size(user, current_password),
                       state::check_size("the new password", new_password.size(), limits::kMaxPasswordBytes));
}

void ChangePassword::start(ServiceContext& context, const CallOptions& options, Duration within,
                           Pending pending) const {
  if (auto valid = validate(); !valid) return pending.end(fail(valid.error()));
  const auto call = password_call(context, options, within, std::move(pending));
  after_read_barrier(call, [call, change = *this] { change_password(call, change); });
}

Result<void> ChangeAuth::validate() const {
  const bool takes_password =
      change.action == auth::Change::Action::kAddUser || change.action == auth::Change::Action::kSetPassword;
  if (!password.empty() && !takes_password)
    return fail(Errc::kInvalidArgument, "this action does not accept a password");
  return state::all_of(state::OperationTraits<auth::Change>::validate(change),
                       state::check_size("the password", password.size(), limits::kMaxPasswordBytes));
}

void ChangeAuth::start(ServiceContext& context, const CallOptions& options, Duration within,
                       Pending pending) const {
  if (password.empty()) return write(context, change, options, within, std::move(pending));
  if (auto able = state::all_of(validate(), check_secrets(context)); !able)
    return pending.end(fail(able.error()));
  const auto call = password_call(context, options, within, std::move(pending));
  hash_password(call, password, [call, hashed = change](std::string hash) mutable {
    hashed.password_hash = std::move(hash);
    write(call->context, std::move(hashed), call->options, call->remaining(), std::move(call->pending));
  });
}

}  // namespace holdfast::rpc
