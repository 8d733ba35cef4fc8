#include "server/start/promotion.h"

#include <algorithm>

#include "rpc/methods/membership.h"

namespace holdfast::server {

namespace {

constexpr milliseconds kAskAgain{500};

}  // namespace

const raft::Member* Promotion::self_as_learner() const {
  const std::vector<raft::Member>& learners = context_.node.membership().learners;
  const auto self = std::find_if(learners.begin(), learners.end(), [this](const raft::Member& member) {
    return member.id == context_.identity.member;
  });
  return self == learners.end() ? nullptr : &*self;
}

/// It says no until this member has caught up, and when there is no leader.
void Promotion::start() {
  const raft::Member* const self = self_as_learner();
  if (!self || !rpc::is_to_vote(context_.identity.cluster, *self)) return;
  calls_.ask(rpc::PromoteMember{self->name}, {}, [this](const Result<rpc::Answer>& promoted) {
    if (promoted) return;
    pause_ = context_.loop.after(kAskAgain, [this] { start(); });
  });
}

}  // namespace holdfast::server
