#include <optional>
#include <string>

#include "auth/token_id.h"
#include "rpc/auth/audit_line.h"
#include "rpc/call_sequence.h"
#include "tests/catch.h"
#include "tests/rpc/http/rights_walk.h"

/// The cases that the walk over all methods (rights_walk_test.cc) does not cover.
namespace holdfast::test {
namespace {

struct Audited : RightsWalk {
  explicit Audited(std::size_t members = 1) : RightsWalk(members, false) { restore(); }

  static rpc::CallOptions options_at(Member& member, const std::string& token) {
    rpc::ServiceContext& context = member.server->context();
    rpc::CallOptions options;
    options.caller = context.gate.with_token(context.protocols.admit({"client:1"}), token);
    return options;
  }

  /// Returns: the only line of the request, or null if the request has no line.
  nlohmann::json line_of(const rpc::Request& request, const std::string& token = "root") {
    audit.lines.clear();
    rpc::CallSequence calls(cluster.leader().server->context());
    bool is_done = false;
    calls.ask(request, options_at(cluster.leader(), token),
              [&](const Result<rpc::Answer>&) { is_done = true; });
    wait_until([&] { return is_done; });
    REQUIRE(audit.lines.size() <= 1);
    return audit.lines.empty() ? nlohmann::json() : audit.lines.front();
  }
};

}  // namespace

TEST_CASE_METHOD(Audited, "an audit line has the request's resource and revision, but not its value") {
  const auto line = line_of(config::Put{"shop/k", Blob("the value"), kOwnersLease, {}}, "writer");
  const nlohmann::json expected = {{"time", "2023-11-14T22:13:20.000Z"},
                                   {"user", "writer"},
                                   {"credential", auth::token_id("writer")},
                                   {"address", "client:1"},
                                   {"protocol", "capnp"},
                                   {"category", "write"},
                                   {"method", "put"},
                                   {"outcome", "ok"},
                                   {"resource", "key:shop/k"},
                                   {"lease", "000000000000004d"},
                                   {"revision", cluster.leader().node->machine().revision().value()}};
  CHECK(line == expected);
}

TEST_CASE_METHOD(Audited, "reads and renewals are audited only if they are denied") {
  const rpc::GetRange get{config::KeyRange::prefix("shop/"), {}};
  CHECK(line_of(get, "reader").is_null());
  CHECK(line_of(rpc::Transact{}, "reader").is_null());
  CHECK(line_of(rpc::KeepAlive{{kOwnersLease}}, "owner").is_null());
  CHECK(line_of(get, "neighbour").at("resource") == "keys:shop/");
  CHECK(line_of(rpc::KeepAlive{{kOwnersLease}}, "neighbour").at("category") == "renewal");
  CHECK(line_of(rpc::DigestState{}).at("category") == "admin");
}

TEST_CASE_METHOD(Audited, "any key is audited as one line of valid JSON") {
  const auto resource_of = [&](const std::string& key) {
    return line_of(config::Put{key, {}, {}, {}}).at("resource").get<std::string>();
  };
  for (const std::string& key : {std::string("a\"}\n{\\ \0\x7f", 9), std::string("größe\u2028\u0085😀")})
    CHECK(resource_of(key) == "key:" + key);
  CHECK(resource_of("a\xff\xc3") == R"(key:a\xff\xc3)");
  CHECK(resource_of(R"(a\xff)") == R"(key:a\x5cxff)");
  CHECK(resource_of(std::string(100'000, 'k')) == "key:" + std::string(1020, 'k') + "...");
  CHECK(audit.lines.front().at("truncated") == true);

  std::string text;
  rpc::AuditLine line(text, WallTime(951'868'799'987));
  line.text("key", "\r\u0085\u2028\u2029");
  CHECK(line.finish() == R"({"time":"2000-02-29T23:59:59.987Z","key":"\u000d\u0085\u2028\u2029"})"
                         "\n");
}

TEST_CASE_METHOD(Audited, "the audit line of a transaction lists its resources up to a size limit") {
  rpc::Transact request;
  request.transaction.compares.emplace_back().range = config::KeyRange::one("compared");
  request.transaction.then = {state::PutStep{"b", {}, {}}, state::DeleteStep{config::KeyRange::prefix("a/")}};
  request.transaction.otherwise = {state::PutStep{"b", {}, {}}};
  request.reads.resize(3);
  const auto line = line_of(request);
  CHECK(line.at("resource") == "key:b");
  CHECK(line.at("writes") == nlohmann::json::array({"keys:a/", "key:b"}));
  CHECK(line.at("reads") == nlohmann::json::array({"key:compared"}));
  CHECK(line.contains("succeeded"));

  for (int i = 0; i < 100; ++i)
    request.transaction.then.emplace_back(
        state::PutStep{std::to_string(i) + std::string(900, '\xff'), {}, {}});
  request.reads.resize(103);
  const auto large = line_of(request);
  CHECK(large.at("truncated") == true);
  CHECK(large.dump().size() < 40 * limits::kKiB);
}

TEST_CASE_METHOD(Audited, "the audit log records quotas and cleanups with their parameters") {
  const auto quota = line_of(state::SetQuota{"shop", {{*parse_right("write", "keys:shop/")}, 4096, true}});
  CHECK(quota.at("scopes") == nlohmann::json::array({"keys:shop/"}));
  CHECK(quota.at("bytes") == 4096);
  CHECK(quota.at("warn") == true);
  const auto revoked = line_of(state::RevokeLeases{{kOwnersLease}, true});
  CHECK(revoked.at("category") == "admin");
  CHECK(revoked.at("leases") == nlohmann::json::array({"000000000000004d"}));
  CHECK(revoked.at("deleted") == 0);
  CHECK(line_of(state::ForgetRuns{"shop/", milliseconds(5000)}).at("older_than_ms") == 5000);
}

TEST_CASE_METHOD(Audited, "the audit log names a user that removes itself") {
  const auto line =
      line_of(rpc::ChangeAuth{{auth::Change::Action::kRemoveUser, kAdministrator}}, kAdministrator);
  CHECK(line.at("outcome") == "ok");
  CHECK(line.at("user") == kAdministrator);
  CHECK(line.at("action") == "remove_user");
}

TEST_CASE_METHOD(Audited, "the audit log omits input that may be a misplaced secret") {
  CHECK(line_of(rpc::LogIn{"reader", "wrong"}, "").at("user") == "reader");
  CHECK_FALSE(audit.lines.front().contains("credential"));
  for (const rpc::Request& request :
       {rpc::Request(rpc::LogIn{"hunter2", "x"}), rpc::Request(rpc::ChangePassword{"hunter2", "x", "y"}),
        rpc::Request(state::RevokeToken{"reader", "hunter2"})}) {
    const auto line = line_of(request);
    CHECK(line.at("outcome") != "ok");
    CHECK_THAT(line.dump(), !Catch::Contains("hunter2"));
  }
}

TEST_CASE_METHOD(Audited, "a write whose client disconnects is audited with an unknown outcome") {
  std::optional<rpc::CallSequence> calls(cluster.leader().server->context());
  calls->ask(config::Put{"shop/k", {}, {}, {}}, options_at(cluster.leader(), "writer"),
             [](const Result<rpc::Answer>&) { FAIL("the write completed synchronously"); });
  calls.reset();
  REQUIRE(audit.lines.size() == 1);
  CHECK(audit.lines.front().at("outcome") == "unknown");
  CHECK(audit.lines.front().at("user") == "writer");
}

TEST_CASE("a follower audits the user of a token that it has not applied yet") {
  Audited audited(3);
  Member& follower = audited.cluster.follower();
  // The leader delays the news of a commit, so the follower is behind when apply() returns. A busy machine
  // can need several attempts.
  std::string token;
  do {
    token += "x";
    REQUIRE(token.size() < 100);
    audited.apply(state::AddToken{token, "writer", std::chrono::hours(1)});
  } while (follower.node->machine().auth().tokens().contains(token));

  rpc::CallSequence calls(follower.server->context());
  calls.ask(rpc::LogOut{}, Audited::options_at(follower, token), [](const Result<rpc::Answer>&) {});
  audited.wait_until([&] { return !audited.audit.lines.empty(); });
  REQUIRE(audited.audit.lines.size() == 1);
  CHECK(audited.audit.lines.front().at("outcome") == "ok");
  CHECK(audited.audit.lines.front().at("user") == "writer");
}

}  // namespace holdfast::test
