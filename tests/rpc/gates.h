#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "rpc/call_sequence.h"
#include "rpc/service_context.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"
#include "tests/rpc/fake_secrets.h"
#include "tests/rpc/manual_loop.h"

/// A cluster of three with authentication, on simulated time.
namespace holdfast::rpc {

using enum auth::Change::Action;
using std::chrono::minutes;
using std::chrono::seconds;

inline const GetRange kGet{config::KeyRange::one("a/k"), {}};

struct GateLog final : LogSink {
  void write(LogLevel, std::string_view event, std::initializer_list<LogField> fields) override {
    std::string& line = lines.emplace_back(event);
    for (const LogField& field : fields) line += " " + field.value;
  }
  std::vector<std::string> lines;
};

struct GatedMember : node::OneNode {
  GatedMember(MemberId id, const raft::Restored& restored, OtherMembers& others)
      : node(options_of(id), ports(), restored, std::make_unique<state::Machine>()),
        context(timers, node, {ClusterId(7), id, "n" + std::to_string(id.value()), "h:1"}, {}, others) {
    context.gate.open(secrets, told);
  }
  node::Options options_of(MemberId id) {
    node::Options chosen = options();
    chosen.name = "n" + std::to_string(id.value());
    chosen.raft.self = id;
    chosen.raft.seed = id.value();
    chosen.raft.info.data_id = "data-" + chosen.name;
    chosen.raft.heartbeat_interval = seconds(3);  // minutes pass in few steps
    chosen.raft.election_timeout = seconds(15);
    chosen.wall_clock = [this] {
      return WallTime(1'700'000'000'000 + (loop.now() - Instant()) / milliseconds(1));
    };
    return chosen;
  }

  test::ManualLoop timers{loop};
  test::FakeSecrets secrets{loop};
  GateLog told;
  node::Node node;
  ServiceContext context;
  bool is_cut_off = false;  ///< messages to it wait
  bool is_silent = false;   ///< messages from it are lost
  bool holds_log_writes = false;
  std::vector<raft::Message> inbox;
};

/// ana, whose password is "pw", may read and write the keys and locks that begin with a/.
class Gates : private OtherMembers {
 public:
  Gates() {
    raft::Restored restored;
    for (const std::uint64_t id : {1, 2, 3})
      restored.membership.voters.push_back(
          {MemberId(id), "n" + std::to_string(id), "h:" + std::to_string(id)});
    for (const raft::Member& voter : restored.membership.voters)
      members_.emplace_back(voter.id, restored, static_cast<OtherMembers&>(*this)).node.start();
    for (GatedMember& member : members_) {
      for (const raft::Member& other : restored.membership.voters) {
        if (other.id != member.context.identity.member)
          member.node.peer_connected(other.id, "h:1", {"data-" + other.name, raft::Founding::kNew});
      }
    }
    pass(seconds(60));
    const std::string hash = test::FakeSecrets::hash_of("pw");
    change({{kAddUser, "root", {}, {}, hash},
            {kGrantRoles, "root", {"root"}},
            {kAddRole, "a"},
            {kGrantRights,
             "a",
             {},
             {*parse_right("read,write", "keys:a/"), *parse_right("read,write", "locks:a/")}},
            {kAddUser, "ana", {}, {}, hash},
            {kGrantRoles, "ana", {"a"}},
            {kEnable}});
  }

  struct Asking {
    explicit Asking(ServiceContext& context) : calls(context) {}
    std::string verdict() const {
      return !is_over ? "waits" : answer ? "ok" : std::string(name_of(answer.error().code));
    }

    bool is_over = false;
    Result<Answer> answer;
    CallSequence calls;
  };

  std::deque<GatedMember>& members() { return members_; }
  GatedMember& leader() { return member_that_leads(true); }
  GatedMember& follower() { return member_that_leads(false); }

  /// A new connection.
  static std::shared_ptr<const Caller> showing(GatedMember& at, const std::string& token,
                                               bool lasts = false) {
    return at.context.gate.with_token(at.context.protocols.admit({"client:1"}), token, lasts);
  }
  /// A new connection that has a record in the accounts, as the server's connections have.
  static std::shared_ptr<const Caller> connect(GatedMember& at, const std::string& address,
                                               const std::string& token = "") {
    return at.context.gate.with_token(
        at.context.protocols.admit({.address = address, .link = std::make_shared<ConnectionRecord>()}),
        token);
  }
  /// `caller`: null: the member itself. No time passes.
  static std::unique_ptr<Asking> start(GatedMember& at, std::shared_ptr<const Caller> caller,
                                       Request request) {
    auto asking = std::make_unique<Asking>(at.context);
    CallOptions options;
    options.caller = std::move(caller);
    asking->calls.ask(std::move(request), options, [&asking = *asking](Result<Answer> answer) {
      asking.answer = std::move(answer);
      asking.is_over = true;
    });
    return asking;
  }
  /// Like start(), and runs for a tenth of a second.
  std::unique_ptr<Asking> begin(GatedMember& at, std::shared_ptr<const Caller> caller, Request request) {
    auto asking = start(at, std::move(caller), std::move(request));
    pass(milliseconds(100));
    return asking;
  }
  std::string ask(GatedMember& at, const std::string& token, Request request) {
    return begin(at, showing(at, token), std::move(request))->verdict();
  }
  template <typename Answered>
  Answered answer_to(GatedMember& at, const std::string& token, Request request) {
    const auto asking = begin(at, showing(at, token), std::move(request));
    REQUIRE(asking->verdict() == "ok");
    return std::get<Answered>(*asking->answer);
  }
  std::string log_in(const std::string& user = "ana", bool reuse = false) {
    return answer_to<IssuedToken>(leader(), "", LogIn{user, "pw", reuse}).text;
  }
  IssuedToken issue_to_ana(milliseconds ttl) {
    return answer_to<IssuedToken>(leader(), log_in("root"), IssueToken{"ana", ttl});
  }
  void change(const std::vector<auth::Change>& changes) {
    for (const auth::Change& one : changes)
      REQUIRE(begin(leader(), nullptr, ChangeAuth{one})->verdict() == "ok");
  }
  LeaseId lease_of(const std::string& token) {
    return answer_to<state::LeaseGranted>(leader(), token, state::GrantLease{minutes(60)}).lease;
  }
  static AcquireLock claim(const std::string& lock, LeaseId lease) {
    return {{lock, lease, lock::Mode::kExclusive, "", true, {}, 1}};
  }
  /// Without using any.
  std::size_t tokens() { return leader().node.machine().auth().tokens().size(); }

  void pass(Duration time) {
    const Instant end = now() + time;
    for (settle(); now() < end; settle()) {
      Instant next = end;
      for (const GatedMember& member : members_)
        next = std::min({next, member.loop.alarm(), member.timers.next()});
      const Duration step = std::max(Duration(1), next - now());
      for (GatedMember& member : members_) member.loop.pass(step);
      for (GatedMember& member : members_) {
        member.node.on_alarm();
        member.timers.run_due();
      }
    }
  }

  int renewals_passed_on = 0;
  int merged_renewals = 0;
  std::optional<ForwardResult::Fate> forwarding_fails;  ///< if set, no forwarded call reaches the leader
  std::optional<Duration> last_forwarding_limit;

 private:
  struct Passed final : Waiting {
    explicit Passed(ServiceContext& context) : calls(context) {}
    CallSequence calls;
    node::Lifetime lifetime;
  };

  Instant now() const { return members_.front().loop.now(); }
  GatedMember& member_that_leads(bool leads) {
    const auto found = std::find_if(members_.begin(), members_.end(), [leads](const GatedMember& member) {
      return member.node.is_leader() == leads;
    });
    REQUIRE(found != members_.end());
    return *found;
  }
  void settle() {
    for (bool is_busy = true; std::exchange(is_busy, false);) {
      for (GatedMember& member : members_) {
        if (!member.is_cut_off) {
          for (raft::Message& message : std::exchange(member.inbox, {}))
            member.node.receive(std::move(message));
        }
        member.holds_log_writes ? member.loop.run() : member.settle();
        for (raft::Message& message : std::exchange(member.transport.sent, {})) {
          if (member.is_silent) continue;
          members_.at(message.to.value() - 1).inbox.push_back(std::move(message));
          is_busy = true;
        }
      }
    }
  }
  std::unique_ptr<Waiting> call(const Target& to, const Request& request, const CallOptions& options,
                                std::optional<Duration> limit, Callback<void(ForwardResult)> done) override {
    if (std::holds_alternative<KeepAlive>(request)) ++renewals_passed_on;
    if (std::holds_alternative<MergedKeepAlive>(request)) ++merged_renewals;
    GatedMember& member = members_.at(to.id.value() - 1);
    auto passed = std::make_unique<Passed>(member.context);
    last_forwarding_limit = limit;
    if (forwarding_fails) {
      member.loop.post(passed->lifetime.guard([fate = *forwarding_fails, done = std::move(done)]() mutable {
        done({fate, fail(Errc::kUnavailable, "the connection is down")});
      }));
      return passed;
    }
    CallOptions there = options;
    there.protocol = Protocol::kPeer;
    if (options.caller) {
      Caller forwarded = *options.caller;
      forwarded.link = nullptr;  // the records belong to the forwarding member
      forwarded.charged = {};
      there.caller = std::make_shared<const Caller>(std::move(forwarded));
    }
    auto respond = [&member, &lifetime = passed->lifetime, there,
                    done = std::move(done)](Result<Answer> answer) mutable {
      ForwardResult result{ForwardResult::Fate::kAnswered, std::move(answer), there.token_user()};
      member.loop.post(lifetime.guard(
          [done = std::move(done), result = std::move(result)]() mutable { done(std::move(result)); }));
    };
    passed->calls.ask(request, there, std::move(respond));
    return passed;
  }

  std::deque<GatedMember> members_;
};

}  // namespace holdfast::rpc
