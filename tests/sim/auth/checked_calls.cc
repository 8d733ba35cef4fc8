#include "tests/sim/auth/checked_calls.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

#include "tests/sim/auth/rights_checker.h"
#include "tests/sim/service.h"

namespace holdfast::sim {

namespace {

constexpr milliseconds kBetweenChecks{100};
/// A watch hears of its end within a few turns of the loop, but its process may stand still between them.
constexpr int kMostLooksWithoutRight = 4;

/// Answered from the state that the member has, however old that is.
bool is_local(const rpc::Request& request) {
  const auto* const get = std::get_if<rpc::GetRange>(&request);
  return (get != nullptr && get->serializable) || std::holds_alternative<rpc::WatchKeys>(request) ||
         std::holds_alternative<rpc::WatchService>(request);
}

/// Answered from a state that is confirmed to have all that was committed before.
bool is_confirmed(const rpc::Request& request) {
  return std::holds_alternative<rpc::GetRange>(request) ||
         std::holds_alternative<rpc::ResolveService>(request) ||
         std::holds_alternative<rpc::KeepAlive>(request);
}

/// A leader whose disk is slow has not applied, and so not acknowledged, all that is committed. It identifies
/// writers by what it has applied.
Index newest_acknowledged(const Surroundings& world) {
  const node::Node* leader = nullptr;
  for (const auto& member : world.members) {
    const node::Node* const node = member->node();
    if (node != nullptr && node->is_leader() && (leader == nullptr || node->term() > leader->term()))
      leader = node;
  }
  return leader != nullptr && leader->is_serving_leader() ? leader->machine().applied()
                                                          : world.oracle.committed();
}

std::string describe(Span span) {
  return " between entries " + std::to_string(span.first.value()) + " and " +
         std::to_string(span.last.value());
}

/// A user's watch, in the process of its member: it is told nothing without the right in that member's state,
/// and it ends when the right does, whether or not anything else happens.
class CheckedWatch final : public rpc::Watch::Listener, public std::enable_shared_from_this<CheckedWatch> {
 public:
  struct Subject {
    Credentials shown;
    Needs needs;
    Span opened;
    bool is_of_keys = false;
  };

  CheckedWatch(Surroundings world, Member& member, std::shared_ptr<rpc::Watch> watch, Subject subject)
      : world_(world), member_(member), watch_(std::move(watch)), subject_(std::move(subject)) {}

  void follow(std::uint64_t looks) {
    member_.service().keep(shared_from_this());
    watch_->tell(*this);
    look_later(looks, applied());
  }

  void ready() override {
    constexpr std::size_t kBatch = 1000;
    const std::optional<Error> ended =
        subject_.is_of_keys ? watch_->take_keys(kBatch).ended : watch_->take_instances(kBatch).ended;
    const bool is_refused = ended && is_access_refusal(ended->code);
    // The oracle has this index once the member's step is over.
    world_.schedule.after(Duration(0), [world = world_, subject = subject_, now = applied(), is_refused] {
      judge(world, subject, now, is_refused);
    });
    if (ended) member_.service().drop(this);
  }

 private:
  Index applied() const { return member_.node()->machine().applied(); }

  /// A certificate stands for whom it does now; a token for whom it stood, also after its end, unless
  /// the token was revoked.
  static bool may_go_on(const RightsChecker& rights, const Subject& subject, Span span) {
    if (rights.is_revoked(subject.shown, span.first) && rights.is_enforced(span)) return false;
    const bool has_token = !subject.shown.token_hash.empty();
    const Span proven = has_token ? Span{subject.opened.first, span.last} : span;
    return rights.may_pass(rights.identify(subject.shown, proven), subject.needs, span);
  }

  static void judge(const Surroundings& world, const Subject& subject, Index index, bool is_refused) {
    const RightsChecker& rights = world.oracle.rights();
    const Span now{index, index};
    const std::string when = " at entry " + std::to_string(index.value()) + "; it was opened with " +
                             (subject.shown.token_hash.empty() ? "no token" : "a token") +
                             describe(subject.opened);
    if (!is_refused) {
      if (!may_go_on(rights, subject, now))
        world.verdict.fail(Invariant::kRights, "a watch is served without the right" + when);
      return;
    }
    if (rights.is_revoked(subject.shown, index)) return world.verdict.count(Figure::kWatchRevoked);
    world.verdict.count(Figure::kWatchDenied);
    const auto users =
        rights.identify(subject.shown, subject.shown.token_hash.empty() ? now : subject.opened);
    if (!rights.may_refuse(users, subject.shown, subject.needs, now))
      world.verdict.fail(Invariant::kRights, "a watch ends, though it has the right" + when);
  }

  void look_later(std::uint64_t looks, Index before) {
    member_.service().after(kBetweenChecks, lifetime_.guard([this, looks, before] { look(looks, before); }));
  }

  void look(std::uint64_t looks, Index before) {
    const Span span{before, applied()};
    looks_without_right_ = may_go_on(world_.oracle.rights(), subject_, span) ? 0 : looks_without_right_ + 1;
    if (looks_without_right_ == kMostLooksWithoutRight)
      world_.verdict.fail(Invariant::kRights,
                          member_.name() + ": a watch outlasts its right" + describe(span));
    if (looks == 0) return member_.service().drop(this);
    look_later(looks - 1, span.last);
  }

  Surroundings world_;
  Member& member_;
  std::shared_ptr<rpc::Watch> watch_;  // owner: this alone
  Subject subject_;
  int looks_without_right_ = 0;
  node::Lifetime lifetime_;
};

}  // namespace

/// Owners: the events and callbacks of the call.
struct CheckedCalls::Begun {
  UserRequest asked;
  Heard heard;
  std::shared_ptr<char> open;
  std::string member = {};
  Credentials shown = {};
  bool was_proven = false;  ///< its connection has used the token while that was valid
  Span span = {};
  Index identified_from = {};  ///< its credentials count from here to the end of the span
};

Member& CheckedCalls::choose(bool wants_leader) {
  const std::size_t first = random_.below(world_.members.size());
  for (std::size_t i = 0; i < world_.members.size(); ++i) {
    Member& member = *world_.members[(first + i) % world_.members.size()];
    if (member.serves() && (!wants_leader || member.node()->is_leader())) return member;
  }
  return *world_.members[first];
}

void CheckedCalls::ask(UserRequest asked, Heard heard) {
  if (asked.stamp.session) asked.needs.push_back({Need::Of::kSession, {}, asked.stamp.session});
  Member& member = choose(random_.chance(30));
  auto call = std::make_shared<Begun>(Begun{std::move(asked), std::move(heard), open_});
  world_.schedule.after(world_.network.request_delay(), [this, &member, call] {
    member.run([this, &member, call] { begin(member, call); });
  });
}

void CheckedCalls::ask_together(const std::vector<UserRequest>& all) {
  Member& member = choose(false);
  std::vector<std::shared_ptr<Begun>> calls;
  for (const UserRequest& asked : all) calls.push_back(std::make_shared<Begun>(Begun{asked, {}, open_}));
  world_.schedule.after(world_.network.request_delay(), [this, &member, calls] {
    member.run([this, &member, calls] {
      for (const auto& call : calls) begin(member, call);
    });
  });
}

void CheckedCalls::begin(Member& member, const std::shared_ptr<Begun>& call) {
  const UserRequest& asked = call->asked;
  const bool local = is_local(asked.request);
  rpc::CallOptions options;
  options.timeout = milliseconds(random_.between(100, 1000));
  options.stamp = asked.stamp;
  options.caller = member.service().with_token(asked.connection, asked.token);
  options.reach = local ? rpc::Reach::kThisMember : rpc::Reach::kCluster;
  call->member = member.name();
  call->shown = {options.caller->token_hash, options.caller->user, options.caller->names};
  call->was_proven = bool(options.caller->proven);
  call->span.first = local ? member.node()->machine().applied() : world_.oracle.committed();
  call->identified_from =
      local || is_confirmed(asked.request) ? call->span.first : newest_acknowledged(world_);
  member.service().call(asked.request, options, [this, &member, call, local](Result<rpc::Answer> answer) {
    if (local) call->span.last = member.node()->machine().applied();
    if (auto* const opened = answer ? std::get_if<rpc::OpenedWatch>(&*answer) : nullptr) {
      const bool is_of_keys = std::holds_alternative<rpc::WatchKeys>(call->asked.request);
      std::make_shared<CheckedWatch>(
          world_, member, std::move(opened->watch),
          CheckedWatch::Subject{call->shown, call->asked.needs, call->span, is_of_keys})
          ->follow(random_.between(2, 15));
    }
    // The oracle knows all that the member does once its step is over.
    world_.schedule.after(Duration(0), [this, call, local, answer = std::move(answer)] {
      if (!local) call->span.last = world_.oracle.committed();
      judge(*call, answer);
      if (call->heard) call->heard(answer);
    });
  });
}

void CheckedCalls::judge(const Begun& call, const Result<rpc::Answer>& answer) {
  const UserRequest& asked = call.asked;
  const RightsChecker& rights = world_.oracle.rights();
  const std::string what = std::string(rpc::Methods::kNames[asked.request.index()]) + " from " +
                           asked.connection->address + (asked.token.empty() ? "" : " with a token") + " at " +
                           call.member + describe(call.span);
  world_.verdict.trace("answered", what + ": " + (answer ? "ok" : answer.error().message));
  if (const auto* const login = std::get_if<rpc::LogIn>(&asked.request)) judge_login(call, *login, answer);
  RightsChecker::Users users = rights.identify(call.shown, {call.identified_from, call.span.last});
  // Keepalives end with the user, not with the token.
  if (std::holds_alternative<rpc::KeepAlive>(asked.request) && !asked.token.empty()) {
    users.merge(rights.identify(call.shown, {Index(), call.span.last}));
    if (call.was_proven) users.erase(UserId());
  }
  if (answer) {
    world_.verdict.count(Figure::kAllowed);
    if (!rights.may_pass(users, asked.needs, call.span))
      world_.verdict.fail(Invariant::kRights, what + " is served without the right");
  } else if (is_access_refusal(answer.error().code) && answer.error().code != Errc::kWrongPassword) {
    world_.verdict.count(Figure::kDenied);
    if (!rights.may_refuse(users, call.shown, asked.needs, call.span))
      world_.verdict.fail(Invariant::kRights, what + " is allowed, but refused: " + answer.error().message);
    if (const auto* const put = std::get_if<config::Put>(&asked.request))
      world_.oracle.write_refused(std::string(put->value.view()));
  }
}

void CheckedCalls::judge_login(const Begun& call, const rpc::LogIn& login,
                               const Result<rpc::Answer>& answer) {
  if (!answer && answer.error().code != Errc::kWrongPassword) return;
  if (world_.oracle.rights().had_password(login.user, login.password, answer.has_value(), call.span)) return;
  world_.verdict.fail(Invariant::kRights,
                      login.user + (answer ? " logs in with a wrong password" : " is refused its password") +
                          describe(call.span));
}

}  // namespace holdfast::sim
