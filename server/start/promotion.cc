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
  if (self == nullptr) return;
  const auto proceed = [this](const Result<rpc::Answer>&) {
    pause_ = context_.loop.after(kAskAgain, [this] { start(); });
  };
  // A member that was removed and added again has resumed with its data, so it has not joined by its name.
  if (rpc::is_named_for_address(*self))
    return calls_.ask(rpc::AddMember{context_.identity.name, self->peer_address}, {}, proceed);
  if (rpc::is_to_vote(context_.identity.cluster, *self))
    calls_.ask(rpc::PromoteMember{self->name}, {}, proceed);
}

}  // namespace holdfast::server
