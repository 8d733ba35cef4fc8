// The requests of rpc/auth/requests.h that verify, create or revoke passwords and tokens.

#include <algorithm>
#include <memory>
#include <utility>

#include "auth/token_id.h"
#include "rpc/auth/gate.h"
#include "rpc/auth/requests.h"
#include "rpc/auth/warn_list.h"
#include "rpc/propose.h"

namespace holdfast::rpc {

namespace {

constexpr std::size_t kCachedLoginsPerUser = 100;
constexpr milliseconds kMinRefreshDelay{500};
/// Kubernetes replaces a token within a day, whatever its lifetime.
constexpr milliseconds kMaxRefreshDelay = std::chrono::hours(1);
constexpr Duration kMaxOptionalBarrier = std::chrono::seconds(1);

/// A call that waits for password hashes.
struct PasswordCall {
  Loop& loop;
  node::Node& node;
  Gate& gate;
  Proposer& proposer;
  const CallOptions options;
  Instant deadline;
  Pending pending;

  Duration remaining() const { return std::max<Duration>(deadline - loop.now(), Duration(0)); }
  std::string host() const { return options.caller ? host_of(*options.caller) : ""; }
  const auth::AuthTable& table() const { return node.machine().auth(); }
  /// Empty if the user is unknown or has no password.
  std::string stored_hash(const std::string& name) const {
    const auth::User* const user = table().find(table().id_of(name));
    return user != nullptr ? user->password_hash : "";
  }
};
/// Owners: the callbacks of the call's current step.
using SharedPasswordCall = std::shared_ptr<PasswordCall>;

SharedPasswordCall password_call(Loop& loop, node::Node& node, Gate& gate, Proposer& proposer,
                                 Duration within, Pending pending) {
  return std::make_shared<PasswordCall>(
      PasswordCall{loop, node, gate, proposer, pending.options(), loop.now() + within, std::move(pending)});
}

Result<void> check_secrets(const Gate& gate) {
  if (gate.secrets() != nullptr) return {};
  return fail(Errc::kNotEnabled, "this member does not support password authentication");
}

Result<void> check_credentials_size(const std::string& user, const std::string& password,
                                    std::size_t max_bytes = limits::kMaxPasswordBytes) {
  return state::first_error(state::check_size("the user's name", user.size(), limits::kMaxNameBytes),
                            state::check_size("the password", password.size(), max_bytes));
}

IssuedToken issued_token(const Gate& gate, const std::string& token, milliseconds refresh_after = {}) {
  return {token, auth::token_id(gate.secrets()->digest(token.substr(0, token.find('.')))), refresh_after};
}

/// Half of the remaining time, so that a client finds the next JWT in its file before this one expires,
/// however late the issuer replaces it.
milliseconds refresh_delay(const node::Node& node, const std::optional<auth::VerifiedJwt>& jwt) {
  return jwt ? std::clamp((jwt->expires - node.wall_time()) / 2, kMinRefreshDelay, kMaxRefreshDelay)
             : milliseconds(0);
}

/// `reuse_key`: for Gate::remember_login(); empty: it is not remembered.
template <typename Reply>
void add_token(const node::Node& node, Gate& gate, Proposer& proposer, state::AddToken add, Duration within,
               Pending pending, const std::string& reuse_key = {}) {
  const std::string letters = gate.secrets()->new_token();
  add.hash = gate.secrets()->digest(letters);
  auto added = [&node, &gate, letters, reuse_key, jwt = add.jwt](Pending wanted, const Reply&) {
    const std::string token = letters + "." + std::to_string(node.machine().applied().value());
    if (!reuse_key.empty()) gate.remember_login(reuse_key, token);
    wanted.end(Answer(issued_token(gate, token, refresh_delay(node, jwt))));
  };
  // A session would remember the outcome for other letters.
  proposer.propose<Reply>({.operation = std::move(add), .uses_session = false}, within, std::move(pending),
                          added);
}

// Each of the following steps runs `then` on success, and ends the call with the error otherwise.

/// Waits until this member is up to date, if a quorum responds quickly. Otherwise the state may be stale.
void after_optional_read_barrier(const SharedPasswordCall& call, Callback<void()> then) {
  if (!call->node.leader()) return then();
  call->node.linearizable_read(std::min(call->remaining() / 4, kMaxOptionalBarrier),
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
    if (!*is_correct) call->gate.tell_wrong_password({call->host(), user});
    if (call->pending.is_wanted()) then(*is_correct);
  };
  call->gate.passwords().verify(
      {queued_attempt(call, user, password), call->stored_hash(user), always_hash, std::move(verified)});
}

void hash_password(const SharedPasswordCall& call, const std::string& password,
                   Callback<void(std::string)> then) {
  call->gate.passwords().hash(queued_attempt(call, "", password),
                              [call, then = std::move(then)](Result<std::string> hash) mutable {
                                if (!hash) return call->pending.end(fail(hash.error()));
                                then(*std::move(hash));
                              });
}

/// Warn mode must not break a client that has a wrong password. After kAuthOff, clients continue without a
/// login, as they do while authentication is off.
std::unexpected<Error> reject_login(const PasswordCall& call, const std::string& user, const Error& wrong) {
  if (wrong.code != Errc::kWrongPassword || call.table().mode() != auth::Mode::kWarn || !call.options.caller)
    return fail(wrong);
  call.gate.warn_list().add_denial(*call.options.caller, call.table().id_of(user), wrong);
  return fail(Errc::kAuthOff, wrong.message + "; requests need no login while authentication only warns");
}

void log_in_locally(PasswordCall& call, const std::string& user, const std::string& verified_hash) {
  // The password can change during the verification.
  if (call.stored_hash(user) != verified_hash) return call.pending.end(state::wrong_password());
  const std::string token = call.gate.add_local_login(call.table().id_of(user), verified_hash);
  call.pending.end(Answer(issued_token(call.gate, token)));
}

/// Each further login of such a user costs a hash, which limits how fast a client that logs in for every
/// request can add tokens. A user may have as many logins as there is room left, so other users are not
/// slowed down.
bool has_too_many_logins(const auth::AuthTable& table, const std::string& user) {
  const std::size_t logins = table.logins_of(table.id_of(user));
  return logins >= kCachedLoginsPerUser && logins + table.tokens().size() >= limits::kMaxTokens;
}

std::string reuse_key_of(const PasswordCall& call, const std::string& user, const std::string& password) {
  return call.host() + ' ' + std::to_string(call.table().id_of(user).value()) + ' ' +
         call.gate.passwords().fingerprint(call.stored_hash(user), password);
}

/// Every login verifies the JWT again. A host always gets the same login for the same JWT, so that a client
/// that repeats its login cannot fill the table of tokens.
void log_in_with_jwt(const SharedPasswordCall& call, const LogIn& login, Jwt jwt) {
  auto verified = [call, user = login.user, is_local = login.serializable,
                   reuse_key =
                       reuse_key_of(*call, login.user, login.password)](Result<auth::VerifiedJwt> valid) {
    if (!valid) return call->pending.end(reject_login(*call, user, valid.error()));
    if (!call->pending.is_wanted()) return;
    Gate& gate = call->gate;
    const UserId id = call->table().id_of(user);
    if (!call->table().accepts(id, *valid)) return call->pending.end(state::outdated_verification());
    const auto token =
        is_local ? gate.add_local_login(id, call->stored_hash(user), *valid) : gate.find_login(reuse_key);
    if (token)
      return call->pending.end(Answer(issued_token(gate, *token, refresh_delay(call->node, *valid))));
    add_token<state::LeaseGranted>(call->node, gate, call->proposer,
                                   {{}, user, limits::kLoginTtl, {}, *valid}, call->remaining(),
                                   std::move(call->pending), reuse_key);
  };
  call->gate.jwts().verify(queued_attempt(call, login.user, login.password), std::move(jwt),
                           std::move(verified));
}

/// `jwt`: the password is a JWT of an unknown issuer.
void log_in_with_password(const SharedPasswordCall& call, const LogIn& login, const std::optional<Jwt>& jwt) {
  Gate& gate = call->gate;
  const std::string hash = call->stored_hash(login.user);
  const std::string reuse_key = login.reuse ? reuse_key_of(*call, login.user, login.password) : "";
  const bool resembles_jwt = login.password.find("eyJ") != std::string::npos;  // {" in base64
  const auto reject = [call, user = login.user, jwt, resembles_jwt] {
    Error error =
        jwt ? call->gate.jwts().reject_issuer({call->host(), user}, *jwt) : state::wrong_password().error();
    if (!jwt && resembles_jwt)
      error.message += ", or a malformed JWT; a JWT must be on one line, without quotes or the word Bearer";
    call->pending.end(reject_login(*call, user, error));
  };
  if (auto fits = check_credentials_size(login.user, login.password); !fits)
    return resembles_jwt || jwt ? reject() : call->pending.end(fail(fits.error()));
  // A remembered login is returned only after the verification, so that the rate limit covers the lookup.
  const bool always_hash = has_too_many_logins(call->table(), login.user) && !gate.find_login(reuse_key);
  verify_password(
      call, login.user, login.password, always_hash,
      [call, user = login.user, is_local = login.serializable, hash, reuse_key, reject](bool is_correct) {
        if (!is_correct) return reject();
        if (is_local) return log_in_locally(*call, user, hash);
        if (const auto token = call->gate.find_login(reuse_key))
          return call->pending.end(Answer(issued_token(call->gate, *token)));
        add_token<state::LeaseGranted>(call->node, call->gate, call->proposer,
                                       {{}, user, limits::kLoginTtl, hash}, call->remaining(),
                                       std::move(call->pending), reuse_key);
      });
}

void log_in(const SharedPasswordCall& call, const LogIn& login) {
  if (call->table().mode() == auth::Mode::kOff) return call->pending.end(state::auth_off());
  if (auto able = check_secrets(call->gate); !able) return call->pending.end(fail(able.error()));
  // An ordinary password can look like a JWT, so the issuer decides.
  std::optional<Jwt> jwt = call->gate.jwts().decode(login.password);
  if (jwt && call->gate.jwts().knows_issuer_of(*jwt)) return log_in_with_jwt(call, login, *std::move(jwt));
  log_in_with_password(call, login, jwt);
}

void change_password(const SharedPasswordCall& call, const ChangePassword& change) {
  if (auto able = check_secrets(call->gate); !able) return call->pending.end(fail(able.error()));
  auto replace = [call, user = change.user, current_hash = call->stored_hash(change.user)](std::string hash) {
    // The call has no authenticated user, so the call cannot use a session.
    call->proposer.write<state::Done>(
        {.operation = state::ReplacePassword{user, current_hash, std::move(hash)}, .uses_session = false},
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
  const bool may_be_jwt = std::ranges::count(password, '.') == 2;
  return check_credentials_size(user, password,
                                may_be_jwt ? limits::kMaxJwtBytes : limits::kMaxPasswordBytes);
}

void LogIn::start(Loop& loop, node::Node& node, Gate& gate, Proposer& proposer, Duration within,
                  Pending pending) const {
  const auto call = password_call(loop, node, gate, proposer, within, std::move(pending));
  if (!serializable) return log_in(call, *this);
  after_optional_read_barrier(call, [call, login = *this] { log_in(call, login); });
}

void LogOut::start(Proposer& proposer, Duration within, Pending pending) const {
  const auto& caller = pending.options().caller;
  proposer.write<state::Done>({state::EndToken{caller ? caller->token_hash : ""}}, within,
                              std::move(pending));
}

void IssueToken::start(const node::Node& node, Gate& gate, Proposer& proposer, Duration within,
                       Pending pending) const {
  if (auto able = check_secrets(gate); !able) return pending.end(fail(able.error()));
  add_token<state::Done>(node, gate, proposer, {{}, user, ttl}, within, std::move(pending));
}

Result<void> ChangePassword::validate() const {
  if (new_password.empty()) return fail(Errc::kInvalidArgument, "the new password must not be empty");
  return state::first_error(
      check_credentials_size(user, current_password),
      state::check_size("the new password", new_password.size(), limits::kMaxPasswordBytes));
}

void ChangePassword::start(Loop& loop, node::Node& node, Gate& gate, Proposer& proposer, Duration within,
                           Pending pending) const {
  change_password(password_call(loop, node, gate, proposer, within, std::move(pending)), *this);
}

Result<void> ChangeAuth::validate() const {
  const bool takes_password =
      change.action == auth::Change::Action::kAddUser || change.action == auth::Change::Action::kSetPassword;
  if (!password.empty() && !takes_password)
    return fail(Errc::kInvalidArgument, "this action does not accept a password");
  return state::first_error(state::OperationTraits<auth::Change>::validate(change),
                            state::check_size("the password", password.size(), limits::kMaxPasswordBytes));
}

void ChangeAuth::start(Loop& loop, node::Node& node, Gate& gate, Proposer& proposer, Duration within,
                       Pending pending) const {
  if (password.empty()) return proposer.write<state::Done>({change}, within, std::move(pending));
  if (auto able = check_secrets(gate); !able) return pending.end(fail(able.error()));
  const auto call = password_call(loop, node, gate, proposer, within, std::move(pending));
  hash_password(call, password, [call, hashed = change](std::string hash) mutable {
    hashed.password_hash = std::move(hash);
    call->proposer.write<state::Done>({std::move(hashed)}, call->remaining(), std::move(call->pending));
  });
}

}  // namespace holdfast::rpc
