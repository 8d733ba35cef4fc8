#include "rpc/auth/requests.h"

#include <algorithm>
#include <utility>

#include "auth/token_id.h"
#include "base/text.h"
#include "rpc/propose.h"
#include "rpc/wire_size.h"

namespace holdfast::rpc {

namespace {

using PasswordOutcome = PasswordQueue::Outcome;

Duration time_until(const ServiceContext& context, Instant deadline) {
  return std::max<Duration>(deadline - context.loop.now(), Duration(0));
}

PasswordQueue::Source source_of(const CallOptions& options, const std::string& user) {
  return {options.caller ? host_of(*options.caller) : "", user};
}

Result<void> check_secrets(const ServiceContext& context) {
  if (context.gate.secrets() != nullptr) return {};
  return fail(Errc::kNotEnabled, "this member does not support password authentication");
}

Result<void> check_password(const std::string& password) {
  return state::check_size("the password", password.size(), limits::kMaxPasswordBytes);
}

void write(ServiceContext& context, state::Operation operation, const CallOptions& options, Duration within,
           Pending pending) {
  propose<state::Done>(context, std::move(operation), options, within, std::move(pending),
                       [](Pending wanted, const state::Done& done) { wanted.end(Answer(done)); });
}

/// `reuse_key`: for Gate::remember_login(); empty: it is not remembered.
template <typename Reply>
void add_token(ServiceContext& context, state::AddToken add, CallOptions options, Duration within,
               Pending pending, const std::string& reuse_key = {}) {
  const std::string letters = context.gate.secrets()->new_token();
  add.hash = context.gate.secrets()->digest(letters);
  options.stamp = {};  // a remembered outcome would be that of other letters
  propose<Reply>(
      context, std::move(add), options, within, std::move(pending),
      [&context, letters, reuse_key](Pending wanted, const Reply&) {
        const std::string token = letters + "." + std::to_string(context.node.machine().applied().value());
        if (!reuse_key.empty()) context.gate.remember_login(reuse_key, token);
        wanted.end(Answer(IssuedToken{token, auth::token_id(context.gate.secrets()->digest(letters))}));
      });
}

/// A login between its steps. `options` are the call's, which is there while the answer is wanted.
struct LoginAttempt {
  ServiceContext& context;
  LogIn asked;
  const CallOptions& options;
  Instant deadline;
  Pending pending;
  PasswordQueue::Source source;
  std::string password_hash = {};  ///< the user's; empty: there is none
  std::string reuse_key = {};

  void enqueue() && {
    const auth::AuthTable& table = context.node.machine().auth();
    if (table.mode() == auth::Mode::kOff) return pending.end(state::auth_off());
    Gate& gate = context.gate;
    if (auto able = state::all_of(check_secrets(context), gate.passwords().check_room(source)); !able)
      return pending.end(fail(able.error()));
    if (const auth::User* const user = table.find(table.id_of(asked.user)))
      password_hash = user->password_hash;
    if (asked.reuse && !password_hash.empty()) {
      reuse_key = gate.secrets()->digest(source.host + ' ' + std::to_string(table.id_of(asked.user).value()) +
                                         ' ' + password_hash + ' ' + asked.password);
      // A quick answer to the right password would let a guesser skip its delay.
      const auto token = gate.passwords().failures(source) == 0 ? gate.find_login(reuse_key) : std::nullopt;
      if (token) return pending.end(Answer(IssuedToken{*token}));
    }
    pending.reached(Pending::Point::kQueued);
    const PasswordQueue::Source from = source;
    gate.passwords().add(from, [self = std::move(*this)]() mutable { return std::move(self).verify(); });
  }

  bool verify() && {
    // A guess that missed the remembered logins counts, also if its caller has not waited for the verdict.
    if (!pending.is_wanted() && reuse_key.empty()) return false;
    const std::string password = asked.password;
    const std::string hash = password_hash;
    context.gate.secrets()->verify_password(
        password, hash,
        [self = std::move(*this)](Result<bool> is_right) mutable { self.verified(is_right); });
    return true;
  }

  void verified(const Result<bool>& is_right) {
    context.gate.passwords().done(!is_right   ? PasswordOutcome::kNone
                                  : *is_right ? PasswordOutcome::kRight
                                              : PasswordOutcome::kWrong);
    if (!is_right) return pending.end(fail(is_right.error()));
    if (!*is_right) {
      context.gate.tell_wrong_password(source);
      return pending.end(state::wrong_password());
    }
    if (!pending.is_wanted()) return;
    add_token<state::LeaseGranted>(context, {{}, asked.user, limits::kLoginTtl, password_hash}, options,
                                   time_until(context, deadline), std::move(pending), reuse_key);
  }
};

/// The role root has every right, whatever it was granted.
AuthView::Role view_of_role(const auth::AuthTable& table, const std::string& name) {
  using enum Right::Kind;
  if (name == auth::kRoot)
    return {name,
            {{kKeys, Right::kAll}, {kServices, Right::kAll}, {kLocks, Right::kAll}, {kCluster, Right::kAll}}};
  return {name, table.roles().at(name)};
}

constexpr std::size_t kAuthItemBytes = 32;  // of a user, role or permission, without its texts

AuthView::User view_of_user(const auth::User& user) {
  return {user.name, user.roles, user.names, !user.password_hash.empty()};
}

/// Both return false if the page is full.
bool add_to_view(const auth::User& user, Pager& pager, AuthView& view) {
  std::size_t bytes = kAuthItemBytes + wire_bytes(user.name);
  for (const auto* const texts : {&user.roles, &user.names}) {
    for (const std::string& text : *texts) bytes += wire_bytes(text);
  }
  if (!pager.take(bytes)) {
    pager.stop_at({.name = user.name});
    return false;
  }
  view.users.push_back(view_of_user(user));
  return true;
}

bool add_to_view(AuthView::Role role, Pager& pager, AuthView& view) {
  std::size_t bytes = kAuthItemBytes + wire_bytes(role.name);
  for (const Right& right : role.rights) bytes += kAuthItemBytes + right.begin.size() + right.end.size();
  if (!pager.take(bytes)) {
    pager.stop_at({.name = role.name});
    return false;
  }
  view.roles.push_back(std::move(role));
  return true;
}

}  // namespace

Result<void> LogIn::validate() const {
  return state::all_of(state::check_size("the user's name", user.size(), limits::kMaxNameBytes),
                       check_password(password));
}

void LogIn::start(ServiceContext& context, const CallOptions& options, Duration within,
                  Pending pending) const {
  if (auto valid = validate(); !valid) return pending.end(fail(valid.error()));
  LoginAttempt attempt{
      context, *this, options, context.loop.now() + within, std::move(pending), source_of(options, user)};
  context.node.linearizable_read(within, [attempt = std::move(attempt)](Result<void> confirmed) mutable {
    if (!confirmed) return attempt.pending.end(fail(confirmed.error()));
    if (attempt.pending.is_wanted()) std::move(attempt).enqueue();
  });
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

Result<void> ChangeAuth::validate() const {
  const bool takes_password =
      change.action == auth::Change::Action::kAddUser || change.action == auth::Change::Action::kSetPassword;
  if (!password.empty() && !takes_password)
    return fail(Errc::kInvalidArgument, "this action does not accept a password");
  return state::all_of(state::OperationTraits<auth::Change>::validate(change), check_password(password));
}

void ChangeAuth::start(ServiceContext& context, const CallOptions& options, Duration within,
                       Pending pending) const {
  if (password.empty()) return write(context, change, options, within, std::move(pending));
  PasswordQueue& queue = context.gate.passwords();
  const PasswordQueue::Source source = source_of(options, "");
  if (auto able = state::all_of(validate(), check_secrets(context), queue.check_room(source)); !able)
    return pending.end(fail(able.error()));
  pending.reached(Pending::Point::kQueued);
  auto hashed = [&context, options, hashed_change = change, deadline = context.loop.now() + within,
                 pending = std::move(pending)](Result<std::string> hash) mutable {
    context.gate.passwords().done(PasswordOutcome::kNone);
    if (!hash) return pending.end(fail(hash.error()));
    hashed_change.password_hash = *std::move(hash);
    write(context, std::move(hashed_change), options, time_until(context, deadline), std::move(pending));
  };
  queue.add(source, [&context, text = password, hashed = std::move(hashed)]() mutable {
    context.gate.secrets()->hash_password(std::move(text), std::move(hashed));
    return true;
  });
}

Result<AuthView> ShowAuth::look(ServiceContext& context, UserId caller) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const std::string& start = pager->start().name;
  const auth::AuthTable& table = context.node.machine().auth();
  AuthView view{table.mode(), table.revision(), {}, {}};
  if (subject == Subject::kUsers) {
    auto next = table.users_by_name().lower_bound(start);
    while (next != table.users_by_name().end() && add_to_view(table.users().at(next->second), *pager, view))
      ++next;
  } else if (subject == Subject::kRoles) {
    auto next = table.roles().lower_bound(start);
    while (next != table.roles().end() && add_to_view(view_of_role(table, next->first), *pager, view)) ++next;
  } else if (subject == Subject::kRole) {
    if (name != auth::kRoot && !table.roles().contains(name)) return auth::no_role(name);
    view.roles.push_back(view_of_role(table, name));
  } else if (const auth::User* const user =
                 table.find(subject == Subject::kUser ? table.id_of(name) : caller)) {
    if (start.empty()) view.users.push_back(view_of_user(*user));
    auto next = std::lower_bound(user->roles.begin(), user->roles.end(), start);
    while (next != user->roles.end() && add_to_view(view_of_role(table, *next), *pager, view)) ++next;
  } else if (subject == Subject::kUser) {
    return auth::no_user(name);
  }
  return pager->finish(std::move(view), "the users and roles");
}

Result<RightVerdict> CheckRight::look(ServiceContext& context) const {
  if (auto valid = state::check_right(right); !valid) return fail(valid.error());
  const state::Tables& tables = context.node.machine().tables();
  const UserId id = tables.auth.id_of(user);
  if (!id) return auth::no_user(user);
  std::vector<Use> uses;
  for (const Use::How how : {Use::How::kRead, Use::How::kWrite, Use::How::kAdminister}) {
    if ((right.access & static_cast<unsigned>(how)) != 0)
      uses.push_back({how, static_cast<Use::What>(right.kind), {right.begin, right.end}});
  }
  if (auto allowed = state::check_access(tables, id, uses); !allowed)
    return RightVerdict{false, allowed.error().message};
  const std::vector<std::string>& roles = tables.auth.find(id)->roles;
  const auto alone = std::find_if(roles.begin(), roles.end(), [&](const std::string& role) {
    return tables.auth.allows({role}, right.kind, right.access, right.begin, right.end);
  });
  return RightVerdict{true,
                      "user " + user + " has " + right_text(right) +
                          (alone != roles.end() ? " through the role " + *alone
                                                : " through the roles " + joined(roles, ", ") + " together")};
}

}  // namespace holdfast::rpc
