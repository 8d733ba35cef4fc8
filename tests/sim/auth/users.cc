#include "tests/sim/auth/users.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include "auth/token_id.h"
#include "base/limits.h"
#include "tests/sim/auth/checked_calls.h"
#include "tests/sim/auth/plain_secrets.h"
#include "tests/sim/auth/rights_checker.h"

namespace holdfast::sim {

namespace {

using Action = auth::Change::Action;
using Kind = Right::Kind;
using Answered = Result<rpc::Answer>;

// Few of each, so that changes hit what is in use.
constexpr std::array<const char*, 3> kUsers = {"ana", "bo", "cy"};
constexpr std::array<const char*, 2> kRoles = {"shop", "bank"};
constexpr std::array<const char*, 3> kPrefixes = {"/u/", "team-", "team/"};  // by Right::Kind
constexpr unsigned kReadWrite = Right::kRead | Right::kWrite;

template <typename Items>
const auto& any_of(Random& random, const Items& items) {
  return *std::next(items.begin(), static_cast<std::ptrdiff_t>(random.below(items.size())));
}

std::string prefix_of(Kind kind) { return kPrefixes.at(static_cast<std::size_t>(kind)); }
std::string any_name(Random& random, Kind kind) { return prefix_of(kind) + (random.chance(50) ? "a" : "b"); }
std::string certificate_of(const std::string& user) { return "dns:" + user + ".test"; }

/// All names of the users, one of them, or one of two halves that have all only together.
config::KeyRange any_range(Random& random, Kind kind) {
  config::KeyRange all = config::KeyRange::prefix(prefix_of(kind));
  if (random.chance(40)) return all;
  if (random.chance(30)) return config::KeyRange::one(any_name(random, kind));
  const std::string middle = all.begin + "b";
  return random.chance(50) ? config::KeyRange{all.begin, middle} : config::KeyRange{middle, all.end};
}

auth::Change any_change_of_rights(Random& random, const Rights& now) {
  const std::string role = any_of(random, kRoles);
  const auto found = now.roles.find(role);
  if (found != now.roles.end() && !found->second.empty() && random.chance(50)) {
    const auto& [kind, bit, begin, end] = any_of(random, found->second);
    return {Action::kRevokeRights, role, {}, {{kind, bit, begin, end}}};
  }
  if (random.chance(5)) return {Action::kGrantRights, role, {}, {{Kind::kCluster, Right::kAdminister}}};
  const auto kind = static_cast<Kind>(random.below(kPrefixes.size()));
  const config::KeyRange range = any_range(random, kind);
  const Right right{kind, static_cast<unsigned>(random.between(1, Right::kAll)), range.begin, range.end};
  return {random.chance(25) ? Action::kSetRights : Action::kGrantRights, role, {}, {right}};
}

/// What the administrator and the users know of each other.
struct Shared {
  std::map<std::string, std::string> issued;   ///< the newest token that each user was given
  std::vector<LeaseId> leases;                 ///< the newest last
  std::map<LeaseId, std::uint64_t> sequences;  ///< under each lease as a session
  std::uint64_t numbers = 0;                   ///< for values, passwords and attempts
};

/// Acts at its own pace, without waiting for answers.
class Client : public Actor {
 public:
  Client(Surroundings surroundings, Random random, std::shared_ptr<Shared> shared)
      : world_(surroundings),
        random_(random.fork()),
        calls_(surroundings, random.fork()),
        shared_(std::move(shared)),
        longest_pause_ms_(random.between(30, 150)) {}

  void start() override {
    world_.after(milliseconds(random_.between(1, longest_pause_ms_)), [this] {
      if (finishing_) return;
      if (world_.oracle.machine().feature_level() >= state::level::kUsers)
        act(world_.oracle.rights().newest());
      start();
    });
  }
  void finish() override { finishing_ = true; }
  bool idle() const override { return calls_.idle(); }

 protected:
  virtual void act(const Rights& now) = 0;
  bool is_finishing() const { return finishing_; }

  std::shared_ptr<const rpc::Caller> connect(const std::string& host, std::string common_name,
                                             std::vector<std::string> names) {
    return std::make_shared<const rpc::Caller>(
        rpc::Caller{host + ":1", std::move(common_name), std::move(names), ++shared_->numbers});
  }
  std::string unique(const std::string& word) { return word + std::to_string(++shared_->numbers); }

  Surroundings world_;
  Random random_;
  CheckedCalls calls_;
  std::shared_ptr<Shared> shared_;  // owners: the administrator and the users

 private:
  std::uint64_t longest_pause_ms_;
  bool finishing_ = false;
};

/// Is root by its certificate.
class Administrator final : public Client {
 public:
  using Client::Client;

 private:
  void act(const Rights& now) override {
    set_up(now);
    if (now.mode != auth::Mode::kOff || random_.chance(30)) disturb(now);
    if (world_.has_cleanup && random_.chance(15)) revoke_token(now);
  }

  /// Also brings back, after a while, what was taken away.
  void set_up(const Rights& now) {
    const UserId root = now.id_of("root");
    if (!root) change({Action::kAddUser, "root"}, unique("password"));
    if (root && now.users.at(root).roles.empty()) change({Action::kGrantRoles, "root", {"root"}});
    if (root && now.mode != auth::Mode::kOn && random_.chance(60)) change({Action::kEnable});
    for (const char* const role : kRoles) {
      const auto found = now.roles.find(role);
      if (found == now.roles.end()) {
        change({Action::kAddRole, role});
      } else if (random_.chance(found->second.empty() ? 60 : 3)) {
        auth::Change grant{Action::kGrantRights, role};
        for (const Kind kind : {Kind::kKeys, Kind::kServices, Kind::kLocks})
          grant.rights.push_back({kind, kReadWrite, prefix_of(kind), end_of_prefix(prefix_of(kind))});
        change(std::move(grant));
      }
    }
    for (const char* const name : kUsers) {
      if (random_.chance(50)) continue;
      const UserId id = now.id_of(name);
      if (!id) change({Action::kAddUser, name}, unique("password"));
      if (id && now.users.at(id).roles.empty())
        change({Action::kGrantRoles, name, {any_of(random_, kRoles)}});
    }
  }

  void disturb(const Rights& now) {
    const std::string user = any_of(random_, kUsers);
    const std::string role = any_of(random_, kRoles);
    const std::string certificate = certificate_of(any_of(random_, kUsers));
    const std::uint64_t dice = random_.below(100);
    if (dice < 30) return change(any_change_of_rights(random_, now));
    if (dice < 42) return change({Action::kRevokeRoles, user, {role}});
    if (dice < 48) return change({Action::kGrantRoles, user, {role}});
    if (dice < 55) return change({Action::kRemoveUser, user});
    if (dice < 62) return change({Action::kEndTokens, user});
    if (dice < 68) return change({Action::kSetPassword, user}, unique("password"));
    if (dice < 78) return change({Action::kAddNames, user, {certificate}});
    if (dice < 84) return change({Action::kRemoveNames, user, {certificate}});
    if (dice < 86) return change({Action::kRemoveRole, role});
    if (dice < 89) return change({random_.chance(50) ? Action::kWarn : Action::kDisable});
    if (dice < 96) return issue_token(user);
    end_login(now);
  }

  void change(auth::Change wanted, std::string password = {}) {
    Needs needs = needs_of(wanted);
    calls_.ask({rpc::ChangeAuth{std::move(wanted), std::move(password)}, std::move(needs), connection_});
  }

  /// It outlasts the world by the calendar of any member, and some believe that it is 1970.
  void issue_token(const std::string& user) {
    calls_.ask({rpc::IssueToken{user, limits::kMaxLeaseTtl}, needs_of(state::AddToken()), connection_},
               [this, user](const Answered& answer) {
                 if (answer) shared_->issued[user] = std::get<rpc::IssuedToken>(*answer).text;
               });
  }

  /// The token may end before the request is sent.
  void revoke_token(const Rights& now) {
    if (now.tokens.empty()) return;
    const auto& [hash, token] = any_of(random_, now.tokens);
    const state::RevokeToken revoke{now.users.at(token.first).name, auth::token_id(hash), random_.chance(70)};
    world_.after(milliseconds(random_.below(300)), [this, revoke] {
      if (!is_finishing()) calls_.ask({revoke, needs_of(revoke), connection_});
    });
  }

  /// No world lasts as long as a login, so the leader is made to end one early.
  void end_login(const Rights& now) {
    const LeaseId lease = now.tokens.empty() ? LeaseId() : any_of(random_, now.tokens).second.second;
    for (const auto& member : world_.members) {
      if (!lease || !member->up() || !member->node()->is_leader()) continue;
      member->run([node = member->node(), lease] {
        node->propose(state::RevokeLease{lease}, {}, milliseconds(500), [](const state::Reply&) {});
      });
    }
  }

  std::shared_ptr<const rpc::Caller> connection_ = connect("administrator", "root", {});
};

/// Tries everything, whatever it may, also with others' leases and with a token that it knows to have ended.
class User final : public Client {
 public:
  User(Surroundings surroundings, Random random, std::shared_ptr<Shared> shared, std::string name)
      : Client(surroundings, random, std::move(shared)), name_(std::move(name)) {}

 private:
  void act(const Rights& now) override {
    if (now.mode != auth::Mode::kOff && random_.chance(is_logged_in_ ? 2 : 30)) return log_in(now);
    const std::uint64_t dice = random_.below(100);
    if (dice < 20) return put();
    if (dice < 26) return transact();
    if (dice < 46) return read();
    if (dice < 53) return watch();
    if (dice < 58) return ask({rpc::ChangeAuth{any_change_of_rights(random_, now)}, {}, {}});
    if (dice < 62) return ask({rpc::LogOut(), {Need()}, {}});
    if (dice < 70 || shared_->leases.empty()) return grant_lease();
    use_lease(any_lease(), dice);
  }

  void use_lease(LeaseId lease, std::uint64_t dice) {
    if (dice < 84) return acquire(lease);
    if (dice < 88) return renew_together(lease);
    if (dice < 94) return ask({rpc::KeepAlive{{lease}}, {{Need::Of::kRenewal, {}, lease}}, {}});
    if (dice < 96) return write(state::RevokeLease{lease});
    state::RegisterInstance wish{any_name(random_, Kind::kServices), {}};
    wish.instance.id = name_;
    wish.instance.address = "10.0.0.1";
    wish.instance.lease = lease;
    write(wish);
  }

  /// A follower merges these renewals, whose callers have different permissions.
  void renew_together(LeaseId lease) {
    const auto renewal = [lease](std::shared_ptr<const rpc::Caller> connection, std::string token) {
      return UserRequest{rpc::KeepAlive{{lease}},
                         {{Need::Of::kRenewal, {}, lease}},
                         std::move(connection),
                         std::move(token)};
    };
    calls_.ask_together({renewal(by_common_name_, {}), renewal(plain_, {}), renewal(plain_, token_)});
  }

  /// Chooses how it says who it is.
  void ask(UserRequest asked, CheckedCalls::Heard heard = {}) {
    if (const auto* const change = std::get_if<rpc::ChangeAuth>(&asked.request))
      asked.needs = needs_of(change->change);
    const std::uint64_t dice = random_.below(100);
    asked.connection = dice < 25 ? by_common_name_ : dice < 33 ? by_other_name_ : plain_;
    if (dice >= 36 || dice < 2) asked.token = dice < 45 ? shared_->issued[name_] : token_;
    const bool uses_login = asked.token == token_;
    calls_.ask(std::move(asked), [this, uses_login, heard = std::move(heard)](const Answered& answer) {
      if (uses_login && !answer && answer.error().code == Errc::kInvalidToken) is_logged_in_ = false;
      if (heard) heard(answer);
    });
  }

  template <typename Operation>
  void write(const Operation& operation, CheckedCalls::Heard heard = {}) {
    ask({operation, needs_of(operation), {}}, std::move(heard));
  }

  void log_in(const Rights& now) {
    const UserId id = now.id_of(name_);
    if (id && random_.chance(80)) password_ = PlainSecrets::password_in(now.users.at(id).password_hash);
    calls_.ask({rpc::LogIn{name_, password_, random_.chance(30)}, {}, plain_},
               [this](const Answered& answer) {
                 if (!answer) return;
                 token_ = std::get<rpc::IssuedToken>(*answer).text;
                 is_logged_in_ = true;
               });
  }

  /// One of the newest, of any owner; zero: there is none.
  LeaseId any_lease() {
    const std::vector<LeaseId>& leases = shared_->leases;
    if (leases.empty()) return {};
    return leases[leases.size() - 1 - random_.below(std::min<std::size_t>(leases.size(), 3))];
  }

  void put() {
    const config::Put wish{any_name(random_, Kind::kKeys),
                           Blob(unique("user-")),
                           random_.chance(25) ? any_lease() : LeaseId(),
                           {}};
    state::Stamp stamp;
    if (const LeaseId session = random_.chance(20) ? any_lease() : LeaseId()) {
      const std::uint64_t sequence = ++shared_->sequences[session];
      stamp = {session, sequence, sequence};
    }
    ask({wish, needs_of(wish), {}, {}, stamp});
  }

  /// What its answer shows is not in its steps.
  void transact() {
    rpc::Transact wish;
    wish.transaction.then.emplace_back(
        state::PutStep{any_name(random_, Kind::kKeys), Blob(unique("user-")), {}});
    wish.transaction.then.emplace_back(state::ReadStep());
    wish.reads.resize(2);
    wish.reads.back().get.range = any_range(random_, Kind::kKeys);
    Needs needs = needs_of(wish.transaction);
    needs.push_back(to_read(Kind::kKeys, wish.reads.back().get.range));
    ask({std::move(wish), std::move(needs), {}});
  }

  void read() {
    if (random_.chance(25)) {
      const std::string service = any_name(random_, Kind::kServices);
      return ask(
          {rpc::ResolveService{service, {}}, {to_read(Kind::kServices, config::KeyRange::one(service))}, {}});
    }
    rpc::GetRange get;
    get.range = any_range(random_, Kind::kKeys);
    get.serializable = random_.chance(20);
    ask({get, {to_read(Kind::kKeys, get.range)}, {}});
  }

  void watch() {
    if (random_.chance(30)) {
      const std::string service = any_name(random_, Kind::kServices);
      return ask(
          {rpc::WatchService{service}, {to_read(Kind::kServices, config::KeyRange::one(service))}, {}});
    }
    rpc::WatchKeys wish;
    wish.options.range = any_range(random_, Kind::kKeys);
    wish.options.from = world_.oracle.machine().revision().next();
    ask({wish, {to_read(Kind::kKeys, wish.options.range)}, {}});
  }

  void grant_lease() {
    write(state::GrantLease{milliseconds(random_.between(300, 1500))}, [this](const Answered& answer) {
      if (answer) shared_->leases.push_back(std::get<state::LeaseGranted>(*answer).lease);
    });
  }

  /// Half of the holders stay until their lease ends, so that there are queues.
  void acquire(LeaseId lease) {
    lock::Acquire wish;
    wish.lock = any_name(random_, Kind::kLocks);
    wish.lease = lease;
    wish.owner = name_;
    wish.queue = true;
    wish.attempt = ++shared_->numbers;
    if (random_.chance(30)) {
      wish.mode = lock::Mode::kShared;
      wish.terms.inside = {any_lease(), any_lease()};  // often those of other users
    }
    ask({rpc::AcquireLock{wish}, needs_of(wish), {}}, [this, lock = wish.lock](const Answered& answer) {
      if (answer && random_.chance(50)) write(state::ReleaseLock{lock, std::get<node::Grant>(*answer).token});
    });
  }

  std::string name_;
  std::string password_;
  std::string token_;
  bool is_logged_in_ = false;
  std::shared_ptr<const rpc::Caller> plain_ = connect(name_, "", {});
  std::shared_ptr<const rpc::Caller> by_common_name_ = connect(name_ + "-cn", name_, {});
  std::shared_ptr<const rpc::Caller> by_other_name_ =
      connect(name_ + "-dns", "host", {certificate_of(name_)});
};

}  // namespace

std::vector<std::unique_ptr<Actor>> make_users(Surroundings surroundings, Random random, int count) {
  const auto shared = std::make_shared<Shared>();
  std::vector<std::unique_ptr<Actor>> actors;
  actors.push_back(std::make_unique<Administrator>(surroundings, random.fork(), shared));
  for (int i = 0; i < count; ++i)
    actors.push_back(
        std::make_unique<User>(surroundings, random.fork(), shared, kUsers.at(i % kUsers.size())));
  return actors;
}

}  // namespace holdfast::sim
