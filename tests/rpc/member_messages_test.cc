#include "rpc/protocols/capnp/member_messages.h"

#include <memory>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/sample_requests.h"

namespace holdfast::rpc {
namespace {

MemberStatus status() {
  MemberStatus status;
  status.id = MemberId(1);
  status.name = "n1";
  status.endpoint = "h:2379";
  status.role = raft::Role::kLeader;
  status.term = Term(3);
  status.last_term = Term(2);
  status.last = Index(8);
  status.voters = {MemberId(1), MemberId(2)};
  status.answered = true;
  status.conditions = {{"no_leader", "why"}};
  status.others = {{MemberId(2), true, Index(5)}};
  status.storage = {1, 2, 3, 4};
  status.first_watchable = Revision(2);
  status.history_limits = {milliseconds(1000), 77};
  status.max_message_bytes = 1234;
  status.leader_endpoint = "h:2379";
  status.auth_mode = auth::Mode::kWarn;
  status.checks_members = true;
  status.shared_ca = "the same key";
  status.version = "1.2.3";
  status.feature_level = 9;
  status.max_feature_level = 10;
  status.would_refuse = {"h: does not log in"};
  return status;
}

RangePage page() {
  RangePage page{Revision(9), 2, 3, true, false, 0, {}};
  page.entries.push_back(config::KeyValue::put(
      "k", "v", {Revision(4), Revision(9), 2, LeaseId(5), WallTime(1'700'000'000'123)}, "ana"));
  return page;
}

TransactionAnswer transacted() {
  StepAnswer nested;
  nested.transaction.push_back({Revision(9), false, {StepAnswer{3, {}, {}}}});
  return {Revision(9), true, {StepAnswer{0, page(), {}}, nested, StepAnswer{}}};
}

node::ChangesPage changes() {
  const config::KeyValue put = page().entries.front();
  return {{config::Change(config::KeyValue::deletion("k", Revision(10), WallTime(5), "bob"), put),
           config::Change(put)},
          true,
          Revision(11)};
}

ClientReport client_report() {
  const ClientUse use{"ana", "10.0.0.7", 1, "watches", 2, 3, 4, 5, 6, 7, 8, 9, 10, 11};
  return {{use},
          {use, {"", "10.0.0.8"}},
          {{Right::Kind::kLocks, "a/b/", "ana", "10.0.0.7", 12}},
          {{"0123456789abcdef", "ana", "10.0.0.7", WallTime(13), WallTime(14), true, true}},
          {"n3"}};
}

std::vector<Answer> answers() {
  MemberList members{ClusterId(7), "n1", true, Index(40), {}, {}};
  members.members.push_back({{MemberId(1), "n1", "h:2380"}, MemberRole::kLeaving, "h:2379", Index(39)});
  members.founders.push_back({MemberId(), "n1", "h:2380"});
  const LockDetails::Claim holder{Token(1), LeaseId(2),      lock::Mode::kExclusive,
                                  "me",     milliseconds(5), "value",
                                  true,     "next",          {"by", "why"}};
  const lock::PastHolder past{"",
                              Token(1),
                              lock::Mode::kShared,
                              "me",
                              milliseconds(1),
                              milliseconds(2),
                              WallTime(3),
                              lock::Ending::kLost,
                              {"by", "why"}};
  const LockDetails::Claim waiter{Token(), LeaseId(3), lock::Mode::kExclusive, "you", milliseconds(4)};
  return {
      state::Done{Revision(3)},
      state::Deleted{Revision(3), 4, true},
      page(),
      transacted(),
      changes(),
      KeyListing{{{"a/", true}, {"k", false, 3, Revision(4), LeaseId(5)}}, Revision(7), "next"},
      state::LeaseGranted{LeaseId(1), milliseconds(2), 12},
      MergedKeptAlive{{{milliseconds(1), milliseconds(0)}, {LeaseId(2)}, {1, 0}}, {{true, UserId(3)}, {}}},
      KeptAlive{{milliseconds(1), milliseconds(0)},
                {LeaseId(2)},
                {2, 0},
                12,
                {4, 0},
                {{ClaimStatus::kHeld, Token(3)}, {}},
                Revision(7)},
      LeaseDetails{
          LeaseId(1), milliseconds(9), milliseconds(8), {"key a"}, true, {}, "ana", true, true, true},
      LeaseList{{{LeaseId(1), milliseconds(9), milliseconds(8), {}}}, Revision(7)},
      LeaseIds{{LeaseId(2), LeaseId(1)}},
      node::Grant{Token(5), Revision(6), LeaseId(7), true},
      LockList{{{"l", {holder}, {waiter}}}, Revision(7)},
      LockChecked{true, Revision(7)},
      LockReport{{{"l", {holder}, {waiter}, 2, milliseconds(6)}},
                 {past},
                 {{{"l", LeaseId(3), "you", "me"}}},
                 77,
                 Revision(7)},
      ServiceList{{{"web", {10, 1, 2, 3, 4}}}, Revision(7), "next"},
      InstanceList{{sample_instance()}, Revision(8)},
      state::KeysEdited{Revision(9),
                        {config::KeyValue::put("k", "v", {Revision(4), Revision(9)}, {}, {7, 1, LeaseId(5)})},
                        {{1, state::KeysEdited::Cause::kHeld}}},
      ProbeOutcome{catalog::Health::kWarning, "429 Too Many Requests", ProbeOutcome::Kind::kUnreachable},
      Position{{}, Revision(9), 3},
      members,
      MemberChanged{MemberId(4), MemberRole::kLearner, Index(5)},
      LeadershipTransferred{"n2", Term(6)},
      status(),
      ClusterStatus{ClusterId(7), "n1", {status()}},
      Endpoints{{"h1:2379", "h2:2379"}},
      Caller{"h:1"},
      IssuedToken{"letters.7", "0123456789abcdef", milliseconds(7)},
      IssuerList{{{"prod", "https://prod", "holdfast", {{"key", WallTime(7)}}}}},
      TokenList{{{"0123456789abcdef", true, WallTime(5), true}}},
      AuthView{auth::Mode::kWarn,
               3,
               {{"ana", {"shop"}, {"dns:a"}, true}},
               {{"shop", {{Right::Kind::kLocks, Right::kAll, "a", "b"}}}}},
      RightVerdict{true, "why"},
      HeldKeyList{{{"k", LeaseId(5), "leader", "n1", 2, WallTime(7)}}, Revision(8), "next"},
      EventList{
          {{timeline::Type::kLockLost, timeline::Cause::kLeaseExpired, "l", "me", "why", "ana", WallTime(7)},
           {timeline::Type::kKeyPut, timeline::Cause::kRequest, "k"}},
          {{EventKind::kLock, WallTime(3)}},
          "4.5",
          "next",
          {{}, {30, 20, WallTime(5), true}}},
      LossList{{{"web", 2, 1, "web-1", WallTime(7)}}, "next"},
      Usage{{3, 900, {{"app/", true, 2, 600}}}, {1, 2}, {3, 4}, {5, 6}, {7, 8}},
      RunList{{{"l", "monday", "me", milliseconds(1), milliseconds(2)}}, "next"},
      QuotaList{{{"shop", {{Right::Kind::kLocks, Right::kWrite, "a", "b"}}, 4096, true, 100}}, "next"},
      RuleList{{{{"a", "b"}, {config::Rule::Type::kInt, "1", "64", {"x"}, true}}}, "next"},
      node::DryRun{{{3, "why"}}, {{"", 5}, {"shop", -6}}, {"risk"}},
      HistoryComparison{true, true},
      client_report()};
}

/// Of the methods that may be asked of another member, whichever was called.
template <typename Pick, typename... Asked>
std::set<std::size_t> indices(const std::variant<Asked...>*, Pick pick) {
  std::set<std::size_t> found;
  const auto add = [&](auto* asked, AnsweredBy by) {
    if (by != AnsweredBy::kThisMember) found.insert(pick(asked));
  };
  (add(static_cast<Asked*>(nullptr), route_of(Asked()).answered_by), ...);
  return found;
}

/// The request whose method such an answer belongs to.
const Request& request_for(const Answer& answer, const std::vector<Request>& all) {
  for (const Request& request : all) {
    const bool fits = std::visit(
        [&]<typename Asked>(const Asked&) { return std::holds_alternative<ResponseOf<Asked>>(answer); },
        request);
    if (fits) return request;
  }
  FAIL("no method gives answer " << answer.index());
  return all.front();
}

}  // namespace

TEST_CASE("every request that is passed on is the same on the other side") {
  CallOptions options;
  options.timeout = milliseconds(1234);
  options.stamp = {LeaseId(4), 5, 3};
  options.caller = std::make_shared<const Caller>(
      Caller{"h:1", "ana", {"dns:a", "uri:b"}, 6, "hash", {}, true, UserId(8)});
  options.caller->proven_at = 9;
  options.term = Term(7);
  auto left = indices(static_cast<const Request*>(nullptr),
                      []<typename Asked>(Asked*) { return Request(std::in_place_type<Asked>).index(); });
  for (const Request& request : sample_requests()) {
    CAPTURE(Methods::kNames.at(request.index()));
    if (!may_be_passed_on(request)) continue;
    left.erase(request.index());
    const Blob bytes = encode_member_call(request, options);
    const auto call = decode_member_call(bytes);
    REQUIRE(call);
    REQUIRE(call->request);
    CHECK(call->request->index() == request.index());
    CHECK(*call->caller == *options.caller);
    CHECK(call->options.reach == Reach::kThisMember);
    CallOptions same = call->options;
    same.caller = call->caller;
    CHECK(encode_member_call(*call->request, same) == bytes);
  }
  CHECK(left.empty());
}

TEST_CASE("a member's own call stays its own, and that of a client without a name a client's") {
  CallOptions options;
  CHECK(decode_member_call(encode_member_call(KeepAlive{}, options)).value().caller == nullptr);
  options.caller = std::make_shared<const Caller>();
  CHECK(decode_member_call(encode_member_call(KeepAlive{}, options)).value().caller != nullptr);
}

TEST_CASE("every answer of another member is the same on this side") {
  const std::vector<Request> all = sample_requests();
  auto left = indices(static_cast<const Request*>(nullptr), []<typename Asked>(Asked*) {
    return Answer(std::in_place_type<ResponseOf<Asked>>).index();
  });
  for (const Answer& given : answers()) {
    CAPTURE(given.index());
    left.erase(given.index());
    const Request& request = request_for(given, all);
    const Blob bytes = encode_member_answer(method_for(request), given);
    const auto answer = decode_member_answer(method_for(request), bytes).answer;
    REQUIRE(answer);
    CHECK(answer->index() == given.index());
    CHECK(encode_member_answer(method_for(request), *answer) == bytes);
  }
  CHECK(left.empty());
}

TEST_CASE("an error comes back as it was") {
  const Request request{NewestRevision{}};
  const Error error{Errc::kUnavailable, "no quorum", Revision(4),
                    GENERATE(Reason::kNone, Reason::kSessionExpired)};
  const auto answer =
      decode_member_answer(method_for(request), encode_member_answer(method_for(request), fail(error)))
          .answer;
  REQUIRE_FALSE(answer);
  CHECK(answer.error() == error);
}

TEST_CASE("a response names the user of the caller's token") {
  const ApiMethod& method = method_for(NewestRevision{});
  const UserId user(GENERATE(0U, 7U));
  CHECK(decode_member_answer(method, encode_member_answer(method, fail(Errc::kUnavailable, ""), user))
            .token_user == user);
}

TEST_CASE("what is no message is refused") {
  CHECK_FALSE(decode_member_call(Blob("no message at all")));
  CHECK_FALSE(decode_member_call(Blob()));
  CHECK_FALSE(decode_member_answer(method_for(NewestRevision{}), Blob(std::string(64, '\xff'))).answer);
}

}  // namespace holdfast::rpc
