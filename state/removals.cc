#include "state/removals.h"

#include <variant>
#include <vector>

#include "command.capnp.h"
#include "state/command.h"
#include "state/message.h"

namespace holdfast::state {

namespace {

// As long as there are no more of all things there is nothing to look for.
constexpr std::size_t kFew = 10'000;

struct Counter {
  const Machine& machine;
  ClusterTime now;

  std::size_t operator()(const config::Delete& remove) const { return keys(remove.range); }
  std::size_t operator()(const RevokeLease& revoke) const { return attached(revoke.lease); }
  std::size_t operator()(const EndLeases& end) const {
    std::size_t count = 0;
    for (const LeaseId lease : end.leases) count += attached(lease);
    return count;
  }
  std::size_t operator()(const DeleteStep& remove) const { return keys(remove.range); }
  /// Whatever branches it takes.
  std::size_t operator()(const Transaction& transaction) const {
    std::size_t count = 0;
    for (const std::vector<Step>* const steps : {&transaction.then, &transaction.otherwise}) {
      for (const Step& step : *steps) count += std::visit(*this, static_cast<const Step::variant&>(step));
    }
    return count;
  }
  std::size_t operator()(const EditKeys& edit) const {
    std::size_t count = 0;
    for (const KeyEdit& one : edit.edits) count += one.is_tree() ? keys(one.range()) : 0;
    return std::min(count, EditKeys::kMaxTreeKeys);
  }
  /// The end of a lock pause can empty every queue.
  std::size_t operator()(const TimeOutWaiters&) const {
    return machine.locks().paused_until().value_or(ClusterTime::max()) <= now ? machine.locks().waiters() : 0;
  }
  std::size_t operator()(const auto&) const { return 0; }

  std::size_t keys(const config::KeyRange& range) const {
    return range.is_one_key() ? 1 : machine.config().count(range);
  }
  std::size_t attached(LeaseId lease) const {
    const auto size = [](const auto* things) { return things ? things->size() : 0; };
    return size(machine.config().attached_to(lease)) + size(machine.registry().attached_to(lease)) +
           size(machine.locks().attached_to(lease)) + size(machine.config().held_by(lease));
  }
};

bool may_remove_many(const Blob& command) {
  const auto found = read_message<schema::Command>(command, [](schema::Command::Reader from) -> Result<bool> {
    return from.isDelete() || from.isRevokeLease() || from.isEndLeases() || from.isTransaction() ||
           from.isEditKeys() || from.isWithReason() || from.isTimeOutWaiters();
  });
  return found && *found;
}

}  // namespace

std::size_t count_removals(const Blob& command, const Machine& machine) {
  const std::size_t things =
      machine.config().all().size() + machine.registry().all().size() + machine.locks().all().size();
  if (things < kFew || !may_remove_many(command)) return 0;
  const auto decoded = decode(command);
  return decoded ? std::visit(Counter{machine, decoded->time}, decoded->operation) : 0;
}

}  // namespace holdfast::state
