#include <deque>
#include <map>

#include "tests/rpc/gates.h"

namespace holdfast::rpc {
namespace {

/// A key set is a list of one-letter keys, and the key that a JWT names has signed it.
class FakeJwts final : public JwtLibrary {
 public:
  std::optional<Jwt> decode(std::string_view text) override {
    const auto found = issued.find(std::string(text));
    return found == issued.end() ? std::nullopt : std::optional(found->second);
  }
  void find_signer(std::string, std::vector<std::string>, Callback<void(Result<std::size_t>)> done) override {
    checks.push_back(std::move(done));
  }
  Result<std::vector<auth::IssuerKey>> read_key_set(std::string_view text) override {
    std::vector<auth::IssuerKey> keys;
    for (const char letter : text) keys.push_back({{letter}, {letter}});
    return keys;
  }
  void finish_checks() {
    while (!checks.empty()) {
      auto done = std::move(checks.front());
      checks.pop_front();
      done(0);
    }
  }

  std::map<std::string, Jwt> issued;
  std::deque<Callback<void(Result<std::size_t>)>> checks;
};

class JwtGates : public Gates {
 public:
  JwtGates() {
    for (GatedMember& member : members()) member.context.gate.jwts().open(library, member.told);
    load("a", minutes(0));
    change({{kAddNames, "ana", {"jwt:prod:web"}}});
  }

  void load(const std::string& keys, milliseconds overlap) {
    REQUIRE(
        begin(leader(), nullptr, LoadIssuer{"prod", "https://prod", "holdfast", keys, overlap})->verdict() ==
        "ok");
  }
  std::string issue(const std::string& key, milliseconds lifetime) {
    std::string text = "jwt.number." + std::to_string(library.issued.size());
    library.issued[text] = {"RS256", key,          false, "https://prod",
                            "web",   {"holdfast"}, {},    leader().node.wall_time() + lifetime};
    return text;
  }
  std::unique_ptr<Asking> attempt(const LogIn& login) {
    auto asking = begin(leader(), showing(leader(), ""), login);
    library.finish_checks();
    pass(milliseconds(100));
    return asking;
  }
  IssuedToken log_in_with(const std::string& jwt, bool serializable = false) {
    const auto asking = attempt({"ana", jwt, false, serializable});
    REQUIRE(asking->verdict() == "ok");
    return std::get<IssuedToken>(*asking->answer);
  }
  /// Uses the token once a minute.
  void use_for(minutes time, const std::string& token) {
    for (; time > minutes(0); --time) {
      REQUIRE(ask(follower(), token, kGet) == "ok");
      pass(minutes(1));
    }
  }

  FakeJwts library;
};

TEST_CASE_METHOD(JwtGates, "a login ends with its JWT, however often it is used or repeated") {
  const std::string jwt = issue("a", minutes(10));
  const IssuedToken token = log_in_with(jwt);
  CHECK(std::chrono::round<minutes>(token.refresh_after) == minutes(5));
  use_for(minutes(8), token.text);
  const IssuedToken repeated = log_in_with(jwt);
  CHECK(repeated.text == token.text);
  CHECK(std::chrono::round<minutes>(repeated.refresh_after) == minutes(1));
  use_for(minutes(2), token.text);
  CHECK(ask(follower(), token.text, kGet) == "invalid_token");
  CHECK(attempt({"ana", jwt, true})->verdict() == "wrong_password");
  pass(minutes(6));
  CHECK(tokens() == 0);
}

TEST_CASE_METHOD(JwtGates,
                 "a retired key and its logins end after the overlap, which a later load does not extend") {
  const std::string jwt = issue("a", minutes(600));
  const std::string token = log_in_with(jwt).text;
  load("b", minutes(3));
  use_for(minutes(2), token);
  const std::uint64_t revision = leader().node.machine().auth().revision();
  load("b", minutes(3));
  CHECK(leader().node.machine().auth().revision() == revision);
  const std::string later_token = log_in_with(issue("a", minutes(600))).text;
  const std::string current_token = log_in_with(issue("b", minutes(600))).text;
  pass(minutes(1));
  CHECK(ask(follower(), token, kGet) == "invalid_token");
  CHECK(ask(follower(), later_token, kGet) == "invalid_token");
  CHECK(ask(follower(), current_token, kGet) == "ok");
  CHECK(attempt({"ana", jwt})->verdict() == "wrong_password");
}

TEST_CASE_METHOD(JwtGates, "a key that is removed while its signature is checked logs nobody in") {
  const auto login = begin(leader(), showing(leader(), ""), LogIn{"ana", issue("a", minutes(10))});
  const auth::VerifiedJwt verified{
      "jwt:prod:web", leader().node.machine().auth().issuers().find("prod")->revision, WallTime::max()};
  CHECK(leader().node.machine().auth().accepts(leader().node.machine().auth().id_of("ana"), verified));
  load("b", minutes(0));
  library.finish_checks();
  pass(seconds(1));
  CHECK(login->verdict() != "ok");
  // The same holds for a login that was proposed before the removal, and is applied after it.
  std::optional<Errc> outcome;
  leader().node.propose(state::AddToken{"late", "ana", minutes(5), "", verified}, {}, seconds(5),
                        [&outcome](const state::Reply& reply) {
                          outcome = reply ? std::nullopt : std::optional(reply.error().code);
                        });
  pass(seconds(1));
  CHECK(outcome == Errc::kUnavailable);
  CHECK(tokens() == 0);
}

TEST_CASE_METHOD(JwtGates, "a login without a quorum ends with its JWT") {
  change({{kGrantRights, "a", {}, {*parse_right("read", "cluster")}}});
  const std::string token = log_in_with(issue("a", minutes(1)), /*serializable=*/true).text;
  log_in_with(issue("a", minutes(10)), /*serializable=*/true);
  CHECK(ask(leader(), token, ShowStatus{}) != "invalid_token");
  pass(minutes(2));
  CHECK(ask(leader(), token, ShowStatus{}) == "invalid_token");
}

TEST_CASE_METHOD(JwtGates, "a flood of JWTs delays neither a password nor another host") {
  const std::string jwt = issue("a", minutes(10));
  std::vector<std::unique_ptr<Asking>> flood;
  for (int i = 0; i < 300; ++i)
    flood.push_back(start(leader(), connect(leader(), "flood:1"), LogIn{"ana", jwt}));
  const auto other = begin(leader(), connect(leader(), "other:1"), LogIn{"ana", jwt});
  CHECK(flood.back()->verdict() == "overloaded");
  CHECK(ask(leader(), log_in(), kGet) == "ok");
  for (int i = 0; i < 2; ++i) {
    REQUIRE(library.checks.size() == 1);
    auto done = std::move(library.checks.front());
    library.checks.pop_front();
    done(0);
  }
  pass(milliseconds(100));
  CHECK(other->verdict() == "ok");
  library.finish_checks();
}

}  // namespace
}  // namespace holdfast::rpc
