#include "state/sessions.h"

#include <string>

#include "base/limits.h"
#include "base/seeded_bug.h"

namespace holdfast::state {

namespace {

constexpr std::size_t kOutcomeBytes = 192;

Error forgotten(const Stamp& stamp) {
  return {Errc::kUnknown, "the outcome of request " + std::to_string(stamp.sequence) +
                              " of this session was acknowledged and is no longer stored; read the state to "
                              "see whether it took effect"};
}

Error window_full(const Session& session) {
  return {
      Errc::kSessionWindowFull,
      std::to_string(session.outcomes) +
          " outcomes of this session are unacknowledged, which is the limit; acknowledge some and try again"};
}

std::size_t step_memory_bytes(const Transacted& transaction) {
  std::size_t bytes = transaction.steps.size() * sizeof(StepDone);
  for (const StepDone& step : transaction.steps) {
    for (const Transacted& nested : step.transaction) bytes += sizeof(Transacted) + step_memory_bytes(nested);
  }
  return bytes;
}

}  // namespace

std::size_t outcome_memory_bytes(const Reply& reply) {
  if (!reply) return kOutcomeBytes + reply.error().message.size();
  const auto* const transaction = std::get_if<Transacted>(&*reply);
  return kOutcomeBytes + (transaction != nullptr ? step_memory_bytes(*transaction) : 0);
}

Sessions::Meeting Sessions::meet(const Stamp& stamp) {
  if (stamp.sequence == 0) {
    return {nullptr, Error{Errc::kInvalidArgument, "a session's sequence numbers start at 1"}};
  }
  auto found = sessions_.find(stamp.session);
  if (found == sessions_.end()) {
    changes_.touch(stamp.session, nullptr);
    found = sessions_.emplace(stamp.session, Session{}).first;
  }
  Session& session = found->second;
  if (stamp.acknowledged_below > session.acknowledged_below) {
    changes_.touch(stamp.session, &session);
    session.acknowledged_below = stamp.acknowledged_below;
    auto outcome = outcomes_.lower_bound({stamp.session, 0});
    while (outcome != outcomes_.end() && outcome->first.first == stamp.session &&
           outcome->first.second < session.acknowledged_below) {
      outcome = forget(outcome);
      --session.outcomes;
    }
  }
  if (stamp.sequence < session.acknowledged_below && !HOLDFAST_SEEDED_BUG(forgotten_command_runs_again))
    return {nullptr, forgotten(stamp)};
  const auto outcome = outcomes_.find({stamp.session, stamp.sequence});
  if (outcome != outcomes_.end() && HOLDFAST_SEEDED_BUG(lost_reply_runs_again)) {
    forget(outcome);
    --session.outcomes;
    return {};
  }
  if (outcome != outcomes_.end()) return {&outcome->second, std::nullopt};
  if (session.outcomes >= limits::kSessionWindow) return {nullptr, window_full(session)};
  return {};
}

void Sessions::remember(const Stamp& stamp, const Reply& reply) {
  const auto session = sessions_.find(stamp.session);
  INVARIANT(session != sessions_.end(), "an outcome is kept for a session that was not met");
  const OutcomeKey key(stamp.session, stamp.sequence);
  outcome_changes_.touch(key, nullptr);
  const auto [stored, inserted] = outcomes_.emplace(key, reply);
  INVARIANT(inserted, "a command ran twice");
  if (!reply) stored->second.error().reason = Reason::kNone;  // a checkpoint has no place for it
  ++session->second.outcomes;
  outcome_bytes_ += outcome_memory_bytes(reply);
}

std::size_t Sessions::end_lease(LeaseId session, std::size_t most) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return 0;
  std::size_t count = 0;
  auto outcome = outcomes_.lower_bound({session, 0});
  while (count < most && outcome != outcomes_.end() && outcome->first.first == session) {
    outcome = forget(outcome);
    --found->second.outcomes;
    ++count;
  }
  if (found->second.outcomes == 0) {
    changes_.touch_erased(session, found->second);
    sessions_.erase(found);
  }
  return count;
}

void Sessions::load(LeaseId session, std::uint64_t acknowledged_below) {
  sessions_[session].acknowledged_below = acknowledged_below;
}

void Sessions::load(OutcomeKey key, Reply reply) {
  const auto [outcome, is_new] = outcomes_.try_emplace(key, std::move(reply));
  if (!is_new) return;
  ++sessions_[key.first].outcomes;
  outcome_bytes_ += outcome_memory_bytes(outcome->second);
}

Sessions::Outcomes::iterator Sessions::forget(Outcomes::iterator outcome) {
  outcome_changes_.touch_erased(outcome->first, outcome->second);
  outcome_bytes_ -= outcome_memory_bytes(outcome->second);
  return outcomes_.erase(outcome);
}

}  // namespace holdfast::state
