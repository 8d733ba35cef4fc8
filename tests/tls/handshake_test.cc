#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <span>

#include "tests/tls/issuer.h"
#include "tls/session.h"

/// Which certificates are taken: those that programs in Go take.
namespace holdfast::tls::test {
namespace {

using Catch::Contains;

/// Why each side refuses the connection; empty: it does not.
struct Outcome {
  std::string at_server;
  std::string at_client;
  bool is_good() const { return at_server.empty() && at_client.empty(); }
};

/// A step of a side, as far as it gets without the other one.
void step(Session& session, std::string& said) {
  if (!said.empty()) return;
  std::error_code error;
  session.shake_hands(error);
  std::byte ignored{};
  if (!error) session.read(std::span(&ignored, 1), error);
  if (error && error != std::errc::operation_would_block) said = error.message();
}

Outcome shake_hands(const std::shared_ptr<Credentials>& server, const std::shared_ptr<Credentials>& client,
                    const std::string& host = "localhost") {
  std::array<int, 2> ends{};
  REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0);
  Outcome outcome;
  {
    Session called(*server, Instant(), ends[0]);
    Session calling(*client, Instant(), ends[1], host);
    constexpr int kMoreThanItTakes = 8;
    for (int round = 0; round < kMoreThanItTakes; ++round) {
      step(calling, outcome.at_client);
      step(called, outcome.at_server);
    }
  }
  for (const int end : ends) close(end);
  return outcome;
}
/// Both sides show `own`, and trust `authorities`.
Outcome shake_hands(const Issued& own, const std::string& authorities, const std::string& chain = "",
                    const std::string& lists = "") {
  const Side side(own, authorities, chain, lists);
  return shake_hands(side.load(), side.load());
}

const Issued& root() {
  static const Issued made = issue({"root", kAuthority});
  return made;
}

TEST_CASE("the authority that issues is enough, without the one above it") {
  const Issued issuing = issue({"issuing", kAuthority}, &root());
  const Issued member = issue({"n1", kMember}, &issuing);
  CHECK(shake_hands(member, issuing.pem()).is_good());
  CHECK(shake_hands(member, root().pem(), issuing.pem()).is_good());
  CHECK(shake_hands(member, root().pem() + issuing.pem()).is_good());
  CHECK_THAT(shake_hands(member, root().pem()).at_client, Contains("not signed by a trusted CA"));
  const Issued other = issue({"issuing", kAuthority}, &root());
  CHECK_THAT(shake_hands(member, other.pem()).at_client, Contains("not signed by a trusted CA"));
}

TEST_CASE("a side without a chain in its file sends the one that its authorities make") {
  const Issued upper = issue({"upper", kAuthority}, &root());
  const Issued issuing = issue({"issuing", kAuthority}, &upper);
  const Issued member = issue({"n1", kMember}, &issuing);
  const Side knows_all(member, issuing.pem() + upper.pem() + root().pem());
  const Side knows_root(member, root().pem(), issuing.pem() + upper.pem());
  CHECK(shake_hands(knows_all.load(), knows_root.load()).is_good());
}

TEST_CASE("of authorities with one name the one that has signed counts") {
  const Issued before = issue({"authority", kAuthority});
  const Issued after = issue({"authority", kAuthority});
  for (const std::string& both : {before.pem() + after.pem(), after.pem() + before.pem()}) {
    CHECK(shake_hands(issue({"old", kMember}, &before), both).is_good());
    CHECK(shake_hands(issue({"new", kMember}, &after), both).is_good());
  }
}

TEST_CASE("an authority that was renewed with its key vouches for what it has issued before") {
  const Issued before = issue({"authority", kAuthority, days(-9, -1)});
  const Issued after = issue({"authority", kAuthority, days(-1, 9), before.key});
  std::vector<std::string> names_number = kMember;
  names_number.push_back("authorityKeyIdentifier=keyid,issuer:always");
  const Issued member = issue({"n1", names_number}, &before);
  CHECK(shake_hands(member, after.pem()).is_good());
  CHECK(shake_hands(member, before.pem() + after.pem()).is_good());
  CHECK(shake_hands(member, after.pem() + before.pem()).is_good());
  CHECK_THAT(shake_hands(member, before.pem()).at_client, Contains("expired"));
}

TEST_CASE("a renewed authority that is sent along replaces a trusted copy that has expired") {
  const Issued before = issue({"issuing", kAuthority, days(-9, -1)}, &root());
  const Issued after = issue({"issuing", kAuthority, days(-1, 9), before.key}, &root());
  const Issued member = issue({"n1", kMember}, &before);
  CHECK(shake_hands(member, before.pem() + root().pem(), after.pem()).is_good());
  CHECK_FALSE(shake_hands(member, before.pem(), after.pem()).is_good());
}

std::string list(const Issued& authority, const std::vector<Issued>& revoked,
                 Validity validity = days(-1, 1)) {
  std::vector<std::string> certificates;
  for (const Issued& one : revoked) certificates.push_back(one.pem());
  const auto made = revoke(authority.identity(), "", certificates, validity);
  REQUIRE(made);
  return *made;
}

TEST_CASE("what an authority of the chain has revoked is refused, with all below") {
  const Issued lost = issue({"lost", kAuthority}, &root());
  const Issued kept = issue({"kept", kAuthority}, &root());
  const Issued below = issue({"n1", kMember}, &lost);
  const Issued good = issue({"n2", kMember}, &kept);
  const Issued gone = issue({"n3", kMember}, &kept);
  for (const Validity validity : {days(-1, 1), days(-9, -1), days(1, 9)}) {
    const std::string lists = list(root(), {lost}, validity) + list(kept, {gone}, validity);
    const std::string both = lost.pem() + kept.pem();
    for (const std::string& authorities : {root().pem() + both, both + root().pem()}) {
      CHECK_THAT(shake_hands(below, authorities, "", lists).at_client, Contains("revoked"));
      CHECK_THAT(shake_hands(gone, authorities, "", lists).at_client, Contains("revoked"));
      CHECK(shake_hands(good, authorities, "", lists).is_good());
    }
    CHECK_THAT(shake_hands(below, root().pem(), lost.pem(), lists).at_client, Contains("revoked"));
    CHECK(shake_hands(good, root().pem(), kept.pem(), lists).is_good());
  }
}

TEST_CASE("a revocation list counts for the authority whose key has signed it") {
  const Issued authority = issue({"authority", kAuthority, days(-1, 1), nullptr, 1});
  const Issued namesake = issue({"authority", kAuthority});
  const Issued member = issue({"n1", kMember, days(-1, 1), nullptr, 7}, &authority);
  const Issued same_number = issue({"n1", kMember, days(-1, 1), nullptr, 7}, &namesake);
  CHECK(shake_hands(member, authority.pem(), "", list(namesake, {same_number})).is_good());
  CHECK_FALSE(shake_hands(member, authority.pem(), "", list(authority, {member})).is_good());
  // Numbers that begin with 1 for the authority itself and for what it issues.
  const Issued first = issue({"n0", kMember, days(-1, 1), nullptr, 1}, &authority);
  CHECK(shake_hands(member, authority.pem(), "", list(authority, {first})).is_good());
}

TEST_CASE("a key of another kind does not fit the certificate") {
  const std::shared_ptr<EVP_PKEY> rsa(EVP_RSA_gen(2048), EVP_PKEY_free);
  const Issued before = issue({"n1", kMember, days(-1, 1), rsa}, &root());
  const Issued after = issue({"n1", kMember}, &root());
  const Side side(before, root().pem());
  const auto credentials = side.load();
  side.write("cert.pem", after.pem());
  const auto half = credentials->reload();
  REQUIRE_FALSE(half);
  CHECK_THAT(half.error().message, Contains("the key does not match the certificate"));
  CHECK(shake_hands(credentials, credentials).is_good());
  side.write("key.pem", to_pem(*after.key));
  CHECK(credentials->reload());
  CHECK(shake_hands(credentials, credentials).is_good());
}

TEST_CASE("a certificate is for the names that Go reads in it") {
  struct Case {
    std::string certified, called;
    bool is_good;
  };
  const std::vector<Case> all = {{"n1.svc", "n1.svc.", true},
                                 {"n1.svc.", "n1.svc", true},
                                 {"*.svc.cluster.local", "n1.svc.cluster.local.", true},
                                 {"*.shop_net.test", "n1.shop_net.test", true},
                                 {"*.Shop_Net", "n1.shop_net", true},
                                 {"*.shop_net.test", "a.n1.shop_net.test", false},
                                 {"*.shop_net.test", "shop_net.test", false},
                                 {"n1.svc", "n2.svc.", false}};
  for (const Case& each : all) {
    INFO(each.certified << " called " << each.called);
    const Issued member = issue(
        {"n1", {"extendedKeyUsage=serverAuth,clientAuth", "subjectAltName=DNS:" + each.certified}}, &root());
    const Side side(member, root().pem());
    const Outcome outcome = shake_hands(side.load(), side.load(), each.called);
    CHECK(outcome.is_good() == each.is_good);
    if (!each.is_good) CHECK_THAT(outcome.at_client, Contains("not for the requested host name"));
  }
}

TEST_CASE("the other side is asked for a name without its final dot") {
  std::array<int, 2> ends{};
  REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0);
  const Side side(issue({"n1", kMember}, &root()), root().pem());
  const auto credentials = side.load();
  std::string said, hello(4096, '\0');
  {
    Session calling(*credentials, Instant(), ends[1], std::string("n1.svc."));
    step(calling, said);
  }
  hello.resize(static_cast<std::size_t>(read(ends[0], hello.data(), hello.size())));
  CHECK_THAT(hello, Contains("n1.svc") && !Contains("n1.svc."));
  for (const int end : ends) close(end);
}

TEST_CASE("who refuses a certificate for its extended key usage says what it lacks") {
  const auto with = [](const std::string& usage) {
    return Side(issue({"n1", {usage, "subjectAltName=DNS:localhost"}}, &root()), root().pem());
  };
  const Side both = with("extendedKeyUsage=serverAuth,clientAuth"),
             any = with("extendedKeyUsage=anyExtendedKeyUsage");
  const Side server = with("extendedKeyUsage=serverAuth"), client = with("extendedKeyUsage=clientAuth");
  const Side unnamed = with("keyUsage=keyEncipherment");
  for (const bool members : {false, true}) {
    const auto of = [members](const Side& side) { return side.load(members); };
    CHECK(shake_hands(of(any), of(any)).is_good());
    CHECK(shake_hands(of(unnamed), of(unnamed)).is_good());
    CHECK(shake_hands(of(server), of(both)).is_good());
    CHECK_THAT(shake_hands(of(client), of(both)).at_client, Contains("serverAuth"));
    const Outcome calls = shake_hands(of(both), of(server));
    CHECK_THAT(calls.at_server, Contains("clientAuth"));
    CHECK_THAT(calls.at_client, Contains("clientAuth for clients"));
    const Outcome outcome = shake_hands(of(both), of(client));
    CHECK(outcome.is_good() == !members);
    if (members) CHECK_THAT(outcome.at_server, Contains("serverAuth"));
  }
}

}  // namespace
}  // namespace holdfast::tls::test
