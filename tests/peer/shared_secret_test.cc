#include "peer/shared_secret.h"

#include <string>

#include "peer/calls.h"
#include "tests/catch.h"
#include "tests/peer/cluster.h"

namespace holdfast::peer::test {
namespace {

const SharedSecret kRequired{std::string(32, 'a')};
const SharedSecret kOptional{std::string(32, 'a'), true};
const SharedSecret kAnother{std::string(32, 'b')};

/// Member 1 dials member 2, up to the second side's proof.
struct Exchange {
  SecretCheck dialling{kRequired};
  SecretCheck accepting{kRequired};
  Hello hello = dialling.greet(hello_of(identity(1), MemberId(2)));
  Proof of_accepting = accepting.as_accepting(hello).value().value_or(Proof());

  Proof of_dialling() { return dialling.as_dialling(of_accepting).value().value_or(Proof()); }
};

struct WithSecrets {
  WithSecrets(const SharedSecret& of_one, const SharedSecret& of_two) {
    one.self = identity(1);
    one.secret = of_one;
    two.self = identity(2);
    two.secret = of_two;
    one.open(loop);
    two.open(loop);
    one.start({two.as_peer()});
    two.start({one.as_peer()});
  }

  net::EventLoop loop;
  Member one, two;
};

}  // namespace

TEST_CASE_METHOD(Exchange, "each side believes the other once it has its proof") {
  CHECK(accepting.as_accepting(of_dialling()).value() == std::nullopt);
  CHECK(accepting.hello() == hello);
  CHECK(dialling.as_dialling(hello_of(identity(2), MemberId(1))).value() == std::nullopt);
}

TEST_CASE_METHOD(Exchange, "a proof is of no use on another connection") {
  SecretCheck next(kRequired);
  REQUIRE(next.as_accepting(hello));
  CHECK_FALSE(next.as_accepting(of_dialling()));
  dialling.greet(hello);
  CHECK_FALSE(dialling.as_dialling(of_accepting));
}

TEST_CASE_METHOD(Exchange, "a side does not take its own proof, an empty one, or a Hello for the other's") {
  const int kind = GENERATE(0, 1, 2);
  CHECK_FALSE(accepting.as_accepting(kind == 0   ? Decoded(of_accepting)
                                     : kind == 1 ? Decoded(Proof())
                                                 : Decoded(hello)));
}

TEST_CASE_METHOD(Exchange, "a proof holds only for the cluster and the two members that it was made for") {
  Hello changed = hello;
  SECTION("cluster") { changed.cluster = ClusterId(8); }
  SECTION("who dials") { changed.member = MemberId(3); }
  SECTION("who is dialled") { changed.expected = MemberId(3); }
  CHECK_FALSE(dialling.as_dialling(SecretCheck(kRequired).as_accepting(changed).value().value_or(Proof())));
}

TEST_CASE_METHOD(Exchange, "a member believes neither a Hello nor a refusal that comes without a proof") {
  CHECK_FALSE(dialling.as_dialling(hello_of(identity(2), MemberId(1))));
  CHECK_FALSE(dialling.as_dialling(Refusal{RefusalReason::kSecondCopy, "stop"}));
  CHECK(dialling.as_dialling(
      Refusal{RefusalReason::kEncryption, "only TLS"}));  // which only makes it try again
}

TEST_CASE("members talk at each step of introducing a secret") {
  const auto [first, second] = GENERATE(std::pair(SharedSecret(), kOptional), std::pair(kOptional, kOptional),
                                        std::pair(kOptional, kRequired), std::pair(kRequired, kRequired));
  WithSecrets pair(first, second);
  run_until(pair.loop, [&] { return pair.one.connected.size() == 1 && pair.two.connected.size() == 1; });
  pair.one.transport->send(vote(pair.one, pair.two, 1));
  run_until(pair.loop, [&] { return pair.two.received.size() == 1; });
  run_until(pair.loop, [&] {
    return pair.one.transport->calls().can_call(MemberId(2)) &&
           pair.two.transport->calls().can_call(MemberId(1));
  });
}

TEST_CASE("members that are at most one step of a rotation apart connect in both directions") {
  const std::string old_secret(32, 'a');
  const std::string new_secret(32, 'b');
  const SharedSecret steps[] = {{Keyring(old_secret)},
                                {Keyring(old_secret, new_secret)},
                                {Keyring(new_secret, old_secret)},
                                {Keyring(new_secret)}};
  const int step = GENERATE(0, 1, 2);
  WithSecrets pair(steps[step], steps[step + 1]);
  run_until(pair.loop, [&] { return pair.one.connected.size() == 1 && pair.two.connected.size() == 1; });
  pair.one.transport->send(vote(pair.one, pair.two, 1));
  run_until(pair.loop, [&] { return pair.two.received.size() == 1; });
}

TEST_CASE("a change of the keyring applies to the next handshake, and not to one in progress") {
  SharedSecret rotating{std::string(32, 'a')};
  SecretCheck accepting(rotating);
  SecretCheck dialling(kRequired);
  const Hello hello = dialling.greet(hello_of(identity(1), MemberId(2)));
  const Proof challenge = accepting.as_accepting(hello).value().value_or(Proof());
  Keyring(rotating.keyring).replace(kAnother.keyring.secrets());
  CHECK(accepting.as_accepting(dialling.as_dialling(challenge).value().value_or(Proof())));

  const Hello next = dialling.greet(hello);
  CHECK_FALSE(dialling.as_dialling(SecretCheck(rotating).as_accepting(next).value().value_or(Proof())));
}

TEST_CASE("a member without the secret is told why it is refused, and its Hello counts for nothing") {
  const SharedSecret other = GENERATE(SharedSecret(), kAnother);
  WithSecrets pair(kRequired, other);
  const std::string why = other.keyring.empty() ? "has no shared secret" : "different secrets";
  run_until(pair.loop, [&] {
    return pair.one.lines.count({"refused_by_peer", why}) > 0 &&
           pair.two.lines.count({"refused_by_peer", why}) > 0;
  });
  CHECK(pair.one.greeted.empty());
  for (const Member* member : {&pair.one, &pair.two}) {
    CHECK(member->connected.empty());
    CHECK(member->refused.empty());  // by which a member could end itself
  }
}

}  // namespace holdfast::peer::test
