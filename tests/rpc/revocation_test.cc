#include <memory>
#include <string>
#include <utility>

#include "tests/catch.h"
#include "tests/rpc/gates.h"

/// Which watches an explicit revocation ends, on simulated time.
namespace holdfast::rpc {
namespace {

/// Takes a batch only when the watch announces one, as the protocols do.
class TokenWatch final : private Watch::Listener {
 public:
  TokenWatch(Gates& gates, const std::string& token)
      : gates_(gates),
        watch_(gates.answer_to<OpenedWatch>(gates.follower(), token, WatchKeys{{kGet.range, {}}}).watch) {
    watch_->tell(*this);
  }

  /// Returns: "open" or the error, after a heartbeat has brought the follower up to date.
  const std::string& state() {
    gates_.pass(seconds(4));
    return state_;
  }

  std::size_t changes = 0;

 private:
  void ready() override {
    const node::ConfigBatch batch = watch_->take_keys(100);
    changes += batch.changes.size();
    if (batch.ended) state_ = name_of(batch.ended->code);
  }

  Gates& gates_;
  const std::shared_ptr<Watch> watch_;
  std::string state_ = "open";
};

struct RevokingGates : Gates {
  void as_root(const Request& request) { REQUIRE(ask(leader(), log_in("root"), request) == "ok"); }
  void revoke_all(const std::string& user = "ana") { as_root(ChangeAuth{{kEndTokens, user}}); }
  void write_key() { as_root(config::Put{"a/k", Blob("secret"), {}, {}}); }
  /// Ends `token` without a revocation.
  void end_token(const std::string& cause) {
    if (cause == "expiry") pass(minutes(1));
    if (cause == "own password") REQUIRE(ask(leader(), "", ChangePassword{"ana", "pw", "new"}) == "ok");
    if (cause == "set password") as_root(ChangeAuth{{kSetPassword, "ana"}, "new"});
    REQUIRE(ask(leader(), token.text, kGet) == "invalid_token");
  }

  const IssuedToken token = issue_to_ana(minutes(1));
};

}  // namespace

TEST_CASE_METHOD(RevokingGates, "a revocation ends a watch that opened before its member knew the token") {
  change({{kDisable}});
  pass(seconds(4));
  follower().is_cut_off = true;
  const auto issued = begin(leader(), nullptr, IssueToken{"ana", minutes(60)});
  TokenWatch watch(*this, std::get<IssuedToken>(issued->answer.value()).text);
  follower().is_cut_off = false;
  change({{kEnable}});
  REQUIRE(watch.state() == "open");
  revoke_all();
  CHECK(watch.state() == "invalid_token");
}

TEST_CASE_METHOD(RevokingGates, "a revocation ends the watches of its token, but not the renewals") {
  TokenWatch watch(*this, token.text);
  const auto connection = showing(follower(), token.text);
  const KeepAlive renewal{{lease_of(token.text)}};
  REQUIRE(begin(follower(), connection, renewal)->verdict() == "ok");
  SECTION("all tokens") { revoke_all(); }
  SECTION("by ID") { as_root(state::RevokeToken{"ana", token.id}); }
  SECTION("logout") { REQUIRE(ask(leader(), token.text, LogOut{}) == "ok"); }
  CHECK(watch.state() == "invalid_token");
  const auto renewed = begin(follower(), connection, renewal);
  REQUIRE(renewed->verdict() == "ok");
  CHECK(std::get<KeptAlive>(*renewed->answer).ttls.at(0) == minutes(60));
}

TEST_CASE_METHOD(RevokingGates,
                 "a watch outlasts a token that has ended, until a revocation covers that token") {
  TokenWatch watch(*this, token.text);
  end_token(GENERATE("expiry", "own password", "set password"));
  change({{kAddRole, "other"}});  // open watches are checked again
  write_key();
  CHECK(watch.state() == "open");
  CHECK(watch.changes == 1);
  SECTION("all tokens") { revoke_all(); }
  SECTION("by ID") { as_root(state::RevokeToken{"ana", token.id, true}); }
  write_key();
  CHECK(watch.state() == "invalid_token");
  CHECK(watch.changes == 1);
}

TEST_CASE_METHOD(RevokingGates, "the revocation of other tokens leaves a watch open") {
  TokenWatch watch(*this, token.text);
  if (GENERATE(false, true)) end_token("expiry");
  as_root(state::RevokeToken{"ana", issue_to_ana(minutes(1)).id});
  REQUIRE(ask(leader(), log_in(), LogOut{}) == "ok");
  revoke_all("root");
  write_key();
  CHECK(watch.state() == "open");
  CHECK(watch.changes == 1);
}

TEST_CASE_METHOD(RevokingGates,
                 "a revocation of all tokens does not cover a later token when that token expires") {
  revoke_all();
  TokenWatch watch(*this, issue_to_ana(seconds(10)).text);
  pass(seconds(11));
  change({{kAddRole, "other"}});
  CHECK(watch.state() == "open");
  revoke_all();
  CHECK(watch.state() == "invalid_token");
}

TEST_CASE_METHOD(RevokingGates, "a revocation ends watches of services and claims too") {
  change({{kGrantRights, "a", {}, {*parse_right("read", "services:a/")}}});
  pass(seconds(4));
  const auto service = answer_to<OpenedWatch>(follower(), token.text, WatchService{"a/web"}).watch;
  const auto claims = answer_to<OpenedWatch>(follower(), token.text, WatchClaims{1}).watch;
  revoke_all();
  pass(seconds(4));
  CHECK(service->take_instances(100).ended.value().code == Errc::kInvalidToken);
  const auto batch = claims->take_claims();
  REQUIRE_FALSE(batch);
  CHECK(batch.error().code == Errc::kInvalidToken);
}

TEST_CASE_METHOD(RevokingGates, "a stream can read with an expired token, but not after a revocation") {
  const auto stream = showing(follower(), token.text, true);
  const WatchKeys watch{{kGet.range, {}}};
  REQUIRE(begin(follower(), stream, kGet)->verdict() == "ok");
  end_token("expiry");
  CHECK(begin(follower(), stream, kGet)->verdict() == "ok");
  CHECK(begin(follower(), stream, watch)->verdict() == "ok");
  revoke_all();
  CHECK(begin(follower(), stream, kGet)->verdict() == "invalid_token");
  CHECK(begin(follower(), stream, watch)->verdict() == "invalid_token");
}

}  // namespace holdfast::rpc
