#include "tests/sim/order_checker.h"

#include <utility>
#include <variant>

namespace holdfast::sim {

namespace {

template <typename Operation>
LeaseId ordered_lease(const Operation& operation) {
  if constexpr (state::Ordered<Operation>) return operation.lease;
  return {};
}
LeaseId ordered_lease(const state::RegisterInstance& request) { return request.instance.lease; }

}  // namespace

void OrderChecker::begin_with(const state::Machine& machine) {
  for (const auto& [id, lease] : machine.leases().all()) sequences_[id] = lease.sequence;
}

OrderChecker::Order OrderChecker::check(const state::Command& command, const state::Applied& applied,
                                        const state::Machine& machine) {
  const auto [lease, sequence] =
      std::visit([](const auto& one) { return std::pair(ordered_lease(one), state::sequence_of(one)); },
                 command.operation);
  if (sequence == 0 || !machine.leases().is_live(lease)) return Order::kUnordered;
  if (!applied.reply && applied.reply.error().reason == Reason::kLocksPaused) return Order::kUnordered;
  std::uint64_t& newest = sequences_[lease];
  if (sequence > newest) {
    newest = sequence;
    return Order::kNew;
  }
  // A cancellation has the number of its acquire.
  if (std::holds_alternative<state::CancelAcquire>(command.operation)) return Order::kUnordered;
  verdict_.count(sequence == newest ? Figure::kRepeatedRequest : Figure::kOutdatedRequest);
  if (!applied.events.empty())
    verdict_.fail(Invariant::kRequestOrder, "a late or repeated copy of a request has an effect");
  if (sequence < newest && applied.reply)
    verdict_.fail(Invariant::kRequestOrder, "a request succeeds after a newer request of its lease");
  return Order::kStale;
}

}  // namespace holdfast::sim
