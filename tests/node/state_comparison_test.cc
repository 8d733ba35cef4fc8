#include "node/state_comparison.h"

#include <vector>

#include "tests/catch.h"

namespace holdfast::node {

using Verdict = StateComparison::Verdict;

namespace {

constexpr MemberId kSelf(1);
constexpr Index kEntry(50);

std::vector<raft::Member> members(std::initializer_list<std::uint64_t> ids) {
  std::vector<raft::Member> members;
  for (const std::uint64_t id : ids) members.push_back({MemberId(id), "n" + std::to_string(id), ""});
  return members;
}

raft::Membership voters(std::initializer_list<std::uint64_t> ids) {
  raft::Membership membership;
  membership.voters = members(ids);
  return membership;
}

/// Member 1 has the first digest, the others those behind it; zero: it has said nothing.
Verdict verdict(const raft::Membership& membership, const std::vector<std::uint64_t>& digests) {
  StateComparison comparison;
  comparison.note(kEntry, digests.front());
  for (std::size_t i = 1; i < digests.size(); ++i) {
    if (digests[i] != 0) comparison.hear(MemberId(i + 1), {kEntry, digests[i]});
  }
  return comparison.judge(membership, kSelf);
}

}  // namespace

TEST_CASE("whose state is wrong is decided by a majority of the voters") {
  const raft::Membership three = voters({1, 2, 3});
  CHECK(verdict(three, {7, 7, 7}) == Verdict::kSame);
  CHECK(verdict(three, {7, 7, 0}) == Verdict::kSame);
  CHECK(verdict(three, {7, 8, 7}) == Verdict::kSame);
  CHECK(verdict(three, {8, 7, 7}) == Verdict::kDiffers);
  CHECK(verdict(three, {8, 7, 0}) == Verdict::kPending);
  CHECK(verdict(three, {7, 0, 0}) == Verdict::kPending);
  CHECK(verdict(three, {7, 8, 9}) == Verdict::kDisputed);
  CHECK(verdict(voters({1, 2}), {7, 8}) == Verdict::kDisputed);
  CHECK(verdict(voters({1}), {7}) == Verdict::kSame);
  CHECK(verdict(voters({1, 2, 3, 4, 5}), {8, 8, 7, 7, 7}) == Verdict::kDiffers);
}

TEST_CASE("a learner is judged, and judges nobody") {
  raft::Membership membership = voters({2, 3, 4});
  membership.learners = members({1});
  CHECK(verdict(membership, {8, 7, 7, 0}) == Verdict::kDiffers);
  membership = voters({1, 2, 3});
  membership.learners = members({4, 5});
  CHECK(verdict(membership, {7, 8, 0, 8, 8}) == Verdict::kPending);
}

TEST_CASE("while voters change both sides must agree") {
  raft::Membership joint = voters({1, 2, 3});
  joint.outgoing_voters = members({1, 4, 5});
  CHECK(verdict(joint, {8, 7, 7, 0, 0}) == Verdict::kPending);
  CHECK(verdict(joint, {8, 7, 7, 7, 7}) == Verdict::kDiffers);
}

TEST_CASE("digests as of other entries say nothing") {
  StateComparison comparison;
  CHECK(comparison.judge(voters({1, 2, 3}), kSelf) == Verdict::kPending);
  comparison.hear(MemberId(2), {kEntry, 7});  // they were faster
  comparison.hear(MemberId(3), {kEntry, 7});
  comparison.note(Index(40), 8);
  CHECK(comparison.judge(voters({1, 2, 3}), kSelf) == Verdict::kPending);
  comparison.note(kEntry, 8);
  CHECK(comparison.judge(voters({1, 2, 3}), kSelf) == Verdict::kDiffers);
  SECTION("nor does the own one of a state that was replaced") {
    comparison.reset();
    CHECK(comparison.judge(voters({1, 2, 3}), kSelf) == Verdict::kPending);
  }
}

TEST_CASE("who comes late with another digest is answered, once") {
  StateComparison comparison;
  CHECK_FALSE(comparison.hear(MemberId(2), {kEntry, 8}));
  comparison.note(kEntry, 7);
  CHECK(comparison.hear(MemberId(2), {kEntry, 8}));
  CHECK_FALSE(comparison.hear(MemberId(2), {kEntry, 8, true}));
  CHECK_FALSE(comparison.hear(MemberId(2), {kEntry, 7}));
  CHECK_FALSE(comparison.hear(MemberId(2), {Index(40), 8}));
}

}  // namespace holdfast::node
