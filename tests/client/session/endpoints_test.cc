#include "client/cpp/session/endpoints.h"

#include <set>

#include "tests/catch.h"

using namespace holdfast;
using holdfast::session::Endpoints;

namespace {
Instant at(int ms) { return Instant(milliseconds(ms)); }
Endpoints three() { return Endpoints({"a:1", "b:1", "c:1"}, Random(1)); }
TEST_CASE("an offset selects the first endpoint, and the first address of a name") {
  Endpoints list({"a:1", "b:1", "c:1"}, Random(1));
  list.start_at(4);
  CHECK(list.next(Instant()) == "b:1");
  Endpoints name({"a:1"}, Random(1));
  name.start_at(5);
  name.resolved("a:1", {"10.0.0.1", "10.0.0.2", "10.0.0.3"});
  CHECK(name.route("a:1").ip == "10.0.0.3");
}

}  // namespace

TEST_CASE("probes go to the other addresses in turn, and to the current address last") {
  using Order = std::deque<std::string>;
  Endpoints endpoints = three();
  endpoints.failed("a:1", "connection refused", at(0));
  CHECK(endpoints.probe_order("b:1") == Order{"c:1", "a:1", "b:1"});
  endpoints.probed("c:1");
  CHECK(endpoints.probe_order("b:1") == Order{"a:1", "c:1", "b:1"});
  endpoints.probed("a:1");
  CHECK(endpoints.probe_order("b:1") == Order{"c:1", "a:1", "b:1"});
  CHECK(Endpoints({"a:1"}, Random(1)).probe_order("a:1") == Order{"a:1"});
}

TEST_CASE("failed members are left alone while others are tried in turn") {
  Endpoints endpoints = three();
  CHECK(endpoints.next(at(0)) == "a:1");
  endpoints.failed("a:1", "connection refused", at(0));
  CHECK(endpoints.next(at(0)) == "b:1");
  endpoints.failed("b:1", "connection refused", at(0));
  CHECK(endpoints.next(at(0)) == "c:1");
  endpoints.failed("c:1", "connection refused", at(0));
  CHECK_FALSE(endpoints.next(at(0)));
  CHECK(endpoints.ready_at() > at(0));
  CHECK(endpoints.next(endpoints.ready_at()));
}

TEST_CASE("while a member is being tried the others are next") {
  Endpoints endpoints = three();
  endpoints.succeeded("b:1");
  for (const char* address : {"b:1", "a:1", "c:1"}) {
    CHECK(endpoints.next(at(0)) == address);
    endpoints.set_trying(address, true);
  }
  CHECK_FALSE(endpoints.next(at(0)));
  CHECK(endpoints.ready_at() == kNever);
  endpoints.set_trying("c:1", false);
  CHECK(endpoints.next(at(0)) == "c:1");
}

TEST_CASE("the member that answered last is preferred, until it fails") {
  Endpoints endpoints = three();
  endpoints.failed(*endpoints.next(at(0)), "refused", at(0));
  endpoints.succeeded("b:1");
  CHECK(endpoints.next(at(5000)) == "b:1");
  CHECK(endpoints.next(at(5000)) == "b:1");
  endpoints.failed("b:1", "reset", at(5000));
  CHECK(endpoints.next(at(5000)) != "b:1");
}

TEST_CASE("a member that was learnt is preferred once it has answered") {
  Endpoints endpoints = three();
  endpoints.learn("leader:1");
  CHECK(endpoints.next(at(0)) == "a:1");
  endpoints.succeeded("leader:1");
  CHECK(endpoints.next(at(0)) == "leader:1");
  endpoints.failed("leader:1", "refused", at(0));
  CHECK(endpoints.next(at(0)) == "b:1");
}

TEST_CASE("members that were learnt take over when all that were configured fail") {
  Endpoints endpoints({"a:1"}, Random(1));
  endpoints.learn("b:1");
  endpoints.learn("b:1");
  CHECK(endpoints.size() == 2);
  CHECK(endpoints.next(at(0)) == "a:1");
  endpoints.failed("a:1", "refused", at(0));
  CHECK(endpoints.next(at(0)) == "b:1");
}

TEST_CASE("the pause after a failure doubles up to a bound and ends with a success") {
  Endpoints endpoints({"a:1"}, Random(3), {milliseconds(100), milliseconds(1000)});
  Duration last(0);
  for (int i = 0; i < 10; ++i) {
    endpoints.failed("a:1", "refused", at(0));
    last = endpoints.ready_at() - at(0);
    CHECK(last <= milliseconds(1000));
    CHECK(last >= milliseconds(50));
  }
  CHECK(last >= milliseconds(500));
  endpoints.succeeded("a:1");
  CHECK(endpoints.next(at(0)) == "a:1");
}

TEST_CASE("clients with different seeds come back at different times") {
  std::set<Instant> times;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Endpoints endpoints({"a:1"}, Random(seed));
    endpoints.failed("a:1", "reset", at(0));
    times.insert(endpoints.ready_at());
  }
  CHECK(times.size() > 10);
}

TEST_CASE("waiting is of no use once every member has refused a certificate") {
  Endpoints endpoints({"a:1", "certificate:1"}, Random(1));
  endpoints.failed("a:1", "cannot connect to a:1: its certificate has expired", at(0));
  CHECK_FALSE(endpoints.are_refused());
  endpoints.failed("certificate:1", "cannot connect to certificate:1: connection refused", at(0));
  CHECK_FALSE(endpoints.are_refused());
  endpoints.failed("certificate:1", "the connection was lost: it requires a certificate", at(0));
  CHECK(endpoints.are_refused());
  endpoints.failed("a:1", "no answer", at(0));
  CHECK_FALSE(endpoints.are_refused());
}

TEST_CASE("the description names every endpoint and what happened to it") {
  Endpoints endpoints = three();
  endpoints.failed("a:1", "connection refused", at(0));
  endpoints.succeeded("b:1");
  CHECK(endpoints.describe() == "a:1 (connection refused), b:1 (connected), c:1 (not tried)");
  CHECK(Endpoints({}, Random(1)).describe() == "no endpoints");
  CHECK(Endpoints({}, Random(1)).ready_at() == kNever);
}

TEST_CASE(
    "members that the cluster names are tried when the configured ones have failed, until they are named no "
    "more") {
  Endpoints endpoints({"a:1", "b:1"}, Random(1));
  endpoints.members_are({"b:1", "c:1", "d:1"});
  CHECK(endpoints.size() == 4);
  endpoints.failed("a:1", "refused", at(0));
  endpoints.failed("b:1", "refused", at(0));
  CHECK(endpoints.next(at(0)) == "c:1");
  endpoints.members_are({"d:1", "e:1"});
  CHECK(endpoints.size() == 4);
  CHECK(endpoints.describe() == "a:1 (refused), b:1 (refused), d:1 (not tried), e:1 (not tried)");
  endpoints.members_are({});  // a member that knows nothing takes nothing away
  CHECK(endpoints.size() == 4);
}

TEST_CASE(
    "a configured address that has left the cluster is the last resort, and counts again once it is back") {
  Endpoints endpoints({"a:1"}, Random(1));
  endpoints.members_are({"a:1", "b:1"});
  CHECK(endpoints.next(at(0)) == "a:1");
  endpoints.members_are({"b:1"});
  CHECK(endpoints.next(at(0)) == "b:1");
  endpoints.failed("b:1", "refused", at(0));
  CHECK(endpoints.next(at(0)) == "a:1");
  endpoints.members_are({"a:1", "b:1"});
  CHECK(endpoints.next(at(5000)) == "a:1");
}

TEST_CASE("a configured address that the cluster never named stays as good as a member") {
  Endpoints endpoints({"proxy:1"}, Random(1));
  endpoints.members_are({"inside:1", "inside:2"});
  CHECK(endpoints.next(at(0)) == "proxy:1");
}

TEST_CASE("addresses that answer nothing do not keep the others from being tried") {
  // Each attempt at one that is switched off takes a second, so that the others' pauses are over by then.
  Endpoints endpoints({"off:1", "off:2", "off:3"}, Random(1));
  endpoints.members_are({"on:1"});
  int attempts = 0;
  for (Instant now = at(0);; now += milliseconds(1000), ++attempts) {
    REQUIRE(attempts < 10);
    auto next = endpoints.next(now);
    REQUIRE(next);
    if (*next == "on:1") {
      break;
    }
    endpoints.failed(*next, "no answer", now + milliseconds(1000));
  }
  CHECK(attempts == 3);
}

TEST_CASE("each address of a name has its own failures, which outlast a new lookup") {
  Endpoints endpoints({"store:1"}, Random(1));
  endpoints.resolved("store:1", {"10.0.0.1", "10.0.0.2"});
  const std::string first = *endpoints.next(at(0));
  CHECK(endpoints.route(first).endpoint == "store:1");
  CHECK(endpoints.route(first).ip == "10.0.0.1");
  endpoints.failed(first, "no leader", at(0));
  CHECK(endpoints.route("store:1").ip == "10.0.0.2");

  endpoints.resolved("store:1", {"10.0.0.1", "10.0.0.3"});
  endpoints.resolved("store:1", {});
  endpoints.learn("store:1");
  CHECK(endpoints.size() == 2);
  CHECK(endpoints.next(at(5000)) == "store:1 at 10.0.0.3");
  CHECK(endpoints.is_configured("store:1 at 10.0.0.3"));
}

TEST_CASE("the addresses of a discovered name are forgotten with that name") {
  Endpoints endpoints({"a:1"}, Random(1));
  endpoints.members_are({"a:1", "b:1"});
  endpoints.resolved("b:1", {"10.0.0.1", "10.0.0.2"});
  endpoints.members_are({"a:1", "b:1"});
  CHECK(endpoints.size() == 3);
  endpoints.members_are({"a:1"});
  CHECK(endpoints.size() == 1);
}
