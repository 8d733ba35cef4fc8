#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/membership/admission.h"
#include "node/membership/membership_manager.h"
#include "raft/quorum.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"

namespace holdfast::node {
namespace {

/// Three ordinals, seen from n1 of cluster 1.
struct ThreeOrdinals {
  MemberReport report_of(std::size_t ordinal, DataState data, std::uint64_t cluster = 0) const {
    MemberReport report{pattern.name_of(ordinal), pattern.address_of(ordinal), data, ClusterId(cluster)};
    report.member = MemberId(ordinal);
    report.member_count = 3;
    return report;
  }

  const MemberPattern pattern{"n", "n{n}:2380"};
  const Result<MemberReport> no_response = fail(Errc::kUnknown, "timeout");
};

/// n1 leads, and the learner n2 has a recorded data directory but has never responded.
struct LeaderOfSilentLearner : ThreeOrdinals, OneNode {
  LeaderOfSilentLearner() {
    node.start();
    pass(node, std::chrono::seconds(4));
  }
  static raft::Restored restored() {
    raft::Restored restored = alone();
    restored.membership.learners = {{MemberId(2), "n2", "n2:2380", "data-2"}};
    restored.membership.desired_size = restored.membership.confirmed_size = 3;
    raft::Entry& raise = restored.entries.emplace_back();
    restored.hard_state.term = raise.term = Term(1);
    raise.index = Index(1);
    raise.payload = state::encode({{}, {}, state::RaiseFeatureLevel{state::kSupportedLevel}}).value();
    return restored;
  }
  bool keeps_learner() {
    manager.tick();
    settle();
    return raft::is_member(node.membership(), MemberId(2));
  }

  Node node{options(), ports(), restored(), std::make_unique<state::Machine>()};
  Callback<void(MemberReports)> finish_round;
  MembershipManager manager{{report_of(1, DataState::kWritten, 1), pattern},
                            {[this] { return loop.now(); }, [] { return std::size_t{3}; },
                             [this](const std::vector<std::string>&, const MemberReport&,
                                    Callback<void(MemberReports)> done) { finish_round = std::move(done); },
                             [] {}},
                            node,
                            logging};
};

}  // namespace

TEST_CASE_METHOD(ThreeOrdinals,
                 "a foreign volume does not drive out a member whose cluster may have started") {
  MemberReport self = report_of(1, DataState::kUnwritten, 1);
  self.founders = {{MemberId(3), "n0", ""}, {MemberId(1), "n1", ""}, {MemberId(2), "n2", ""}};
  MemberReport foreign = report_of(0, DataState::kWritten, 2);
  const MemberReport unwritten = report_of(2, DataState::kUnwritten, 1);
  CHECK_FALSE(must_leave(pattern, self, {foreign, self, report_of(2, DataState::kWritten, 1)}));
  CHECK_FALSE(must_leave(pattern, self, {foreign, self, no_response}));
  CHECK(must_leave(pattern, self, {foreign, self, unwritten}));
  CHECK(must_leave(pattern, self, {foreign, self, unwritten, no_response}));  // beyond the member count
  foreign.committed.emplace();
  CHECK(must_leave(pattern, self, {foreign, self, no_response}));
}

TEST_CASE_METHOD(LeaderOfSilentLearner, "a member is replaced only if an applicant responds at its address") {
  const MemberReport applicant = report_of(2, DataState::kEmpty);
  manager.receive_inquiry(applicant, [](const MemberReport&) {});
  REQUIRE(keeps_learner());
  SECTION("the inquiry was late, and the member responds") {
    MemberReport learner = report_of(2, DataState::kWritten, 1);
    learner.data_id = "data-2";
    finish_round(MemberReports{no_response, no_response, learner});
    CHECK(keeps_learner());
  }
  SECTION("the applicant responds") {
    finish_round(MemberReports{no_response, no_response, applicant});
    CHECK_FALSE(keeps_learner());
  }
}

}  // namespace holdfast::node
