#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/cluster.h"
#include "tests/rpc/fake_secrets.h"
#include "tests/rpc/http/recorded_audit.h"

namespace holdfast::test {

/// A cluster with authentication and a user of each kind, who all ask the same.
class RightsWalk {
 public:
  /// Who may ask, besides root: one of the first two, or users with spaces between them.
  static constexpr const char* kEverybody = "everybody";
  static constexpr const char* kAnyUser = "any user";
  static constexpr const char* kAdministrator = "cluster-admin";
  /// Granted by the user "owner". The key shop/leased is attached to it.
  static constexpr LeaseId kOwnersLease{77};

  explicit RightsWalk(std::size_t members, bool audits_reads = true)
      : audit(audits_reads), cluster(members), secrets_(cluster.members.front()->loop) {
    using enum auth::Change::Action;
    for (const auto& member : cluster.members) {
      member->server->context().gate.open(secrets_, cluster.logging);
      member->server->context().audit = &audit.log;
    }
    wait_until([this] { return machine().feature_level() == state::kSupportedLevel; });
    for (const Kind& kind : kinds()) {
      apply(auth::Change{kAddUser, kind.user, {}, {}, FakeSecrets::hash_of("pw")});
      apply(auth::Change{kAddRole, kind.user});
      apply(auth::Change{kGrantRoles, kind.user, {kind.user}});
      for (const std::string& scope : kind.scopes)
        apply(auth::Change{kGrantRights, kind.user, {}, {parse_right(kind.access, scope).value()}});
    }
    apply(auth::Change{kAddRole, "spare"});
    apply(state::AddToken{"ended", "root", std::chrono::hours(1)});
    apply(state::EndToken{"ended"});
  }

  /// Lets every kind of caller ask. `ask` is given a token, which may be empty, and returns kAdmitted or
  /// what else became of the call. Also checks the audit lines.
  void check(const std::string& method, const std::string& allowed,
             const std::function<std::string(const std::string& token)>& ask) {
    const auto expect = [&](const std::string& caller, bool may, Errc refusal) {
      restore();
      INFO(method << ", asked by " << (caller.empty() ? "nobody" : caller));
      const std::string expected = may || allowed == kEverybody ? kAdmitted : verdict_of(refusal);
      audit.lines.clear();
      CHECK(ask(caller) == expected);
      check_audit(caller == "ended" ? "" : caller, expected, allowed);
    };
    expect("", false, Errc::kNotLoggedIn);
    expect("ended", false, Errc::kInvalidToken);
    for (const Kind& kind : kinds()) {
      const bool is_named = (" root " + allowed + " ").find(" " + kind.user + " ") != std::string::npos;
      expect(kind.user, is_named || allowed == kAnyUser, Errc::kPermissionDenied);
    }
  }

  /// An error of the request's subject, such as a lease that is missing, is told only to who was admitted.
  static std::string verdict_of(Errc code) {
    const bool was_not_judged = is_safe_to_retry(code) || is_unknown(code);
    return is_access_refusal(code) || was_not_judged ? std::string(name_of(code)) : kAdmitted;
  }
  static inline const std::string kAdmitted = "admitted";

  /// Cluster::run_until() pauses between its looks, which thousands of calls cannot afford.
  void wait_until(const std::function<bool()>& condition) {
    const Instant deadline = cluster.loop.now() + std::chrono::seconds(30);
    while (!condition()) {
      if (cluster.loop.now() > deadline) FAIL("what the test waits for never came");
      auto turn = kj::newPromiseAndFulfiller<void>();
      cluster.loop.post([fulfiller = kj::mv(turn.fulfiller)]() mutable { fulfiller->fulfill(); });
      cluster.loop.run_until(kj::mv(turn.promise));
    }
  }

  /// As a member's own command.
  void apply(const state::Operation& operation, const std::optional<state::Author>& author = {}) {
    bool is_over = false;
    state::Reply reply;
    cluster.leader().node->propose(
        operation, {}, std::chrono::seconds(10),
        [&](state::Reply given) {
          reply = std::move(given);
          is_over = true;
        },
        author);
    wait_until([&] { return is_over; });
    INFO((reply ? "" : reply.error().message));
    REQUIRE(reply);
  }

  RecordedAudit audit;             ///< of all members
  std::string protocol = "capnp";  ///< that the audit lines must have
  Cluster cluster;

 private:
  void check_audit(const std::string& user, const std::string& verdict, const std::string& allowed) {
    INFO(nlohmann::json(audit.lines).dump());
    std::size_t denials = 0;
    for (const nlohmann::json& line : audit.lines) {
      // A stream of the previous case may end only now.
      if (line.at("outcome") == "unknown" || line.at("outcome") == "cancelled") continue;
      const bool has_password = line.at("method") == "log_in" || line.at("method") == "change_password";
      CHECK(line.at("user") == (has_password ? "reader" : user));
      CHECK(line.at("protocol") == protocol);
      CHECK_THAT(line.dump(), !Catch::Contains("pw"));
      if (line.at("outcome") == verdict) ++denials;
    }
    CHECK(denials == (verdict == kAdmitted ? 0 : 1));
    if (allowed == kAdministrator) CHECK(!audit.lines.empty());
  }

  /// Its one role and its token have its name.
  struct Kind {
    std::string user;
    std::string access = {};
    std::vector<std::string> scopes = {};
  };
  static const std::vector<Kind>& kinds() {
    static const std::vector<std::string> shop = {"keys:shop/", "services:shop/", "locks:shop/"};
    static const std::vector<Kind> all = {
        {"owner"},  // of kOwnersLease, and without any right
        {"reader", "read", shop},
        {"writer", "write", shop},
        {"range-admin", "administer", shop},
        {"keys", "read,write", {"keys:shop/"}},
        {"services", "read,write", {"services:shop/"}},
        {"locks", "read,write", {"locks:shop/"}},
        {"neighbour", "read,write,administer", {"keys:other/", "services:other/", "locks:other/"}},
        {"monitor", "read", {"cluster"}},
        {kAdministrator, "administer", {"cluster"}},
        {"root"}};
    return all;
  }

  const state::Machine& machine() { return cluster.leader().node->machine(); }

 protected:
  /// Puts back what an admitted call may have taken.
  void restore() {
    const state::Machine& now = machine();
    if (now.auth().mode() != auth::Mode::kOn) apply(auth::Change{auth::Change::Action::kEnable});
    for (const Kind& kind : kinds()) {
      if (!now.auth().tokens().contains(kind.user))
        apply(state::AddToken{kind.user, kind.user, std::chrono::hours(1)});
    }
    if (now.leases().find(kOwnersLease) != nullptr) return;
    apply(state::GrantLease{std::chrono::hours(1), kOwnersLease}, state::Author{now.auth().id_of("owner")});
    apply(config::Put{"shop/leased", {}, kOwnersLease, {}});
  }

 private:
  FakeSecrets secrets_;
};

}  // namespace holdfast::test
