#include "rpc/events/queue_position.h"

#include <utility>

#include "rpc/auth/gate.h"

namespace holdfast::rpc {

QueuePosition::QueuePosition(node::Node& node, const Gate& gate, const AcquireLock& request,
                             const CallOptions& options)
    : node_(node), gate_(gate), acquire_(request.acquire), uses_(uses_of(request)), caller_(options.caller) {}

QueuePosition::~QueuePosition() { node_.changes().unsubscribe(subscription_); }

std::size_t QueuePosition::read() {
  // A queued request outlasts its token, so the user is identified only once.
  if (!user_) user_ = gate_.user_of(*caller_);
  if (!gate_.check(*caller_, user_, uses_)) return 0;
  const lock::LockTable& table = node_.machine().locks();
  const lock::Lock* const lock = table.find(acquire_.lock);
  const auto* const claims = table.attached_to(acquire_.lease);
  if (!lock || !claims) return 0;
  const auto claim = claims->find(acquire_.lock);
  if (claim == claims->end() || claim->second.holds) return 0;
  const lock::Waiter* const waiter = lock->queue.find(claim->second.number);
  return waiter && waiter->attempt == acquire_.attempt ? lock->queue.position(claim->second.number) : 0;
}

void QueuePosition::on_change(Callback<void()> changed) {
  node::ChangeTracker& changes = node_.changes();
  changes.unsubscribe(subscription_);
  subscription_ = changes.subscribe({node::Subject::Kind::kLocks, nullptr, acquire_.lock}, Revision(),
                                    std::move(changed));
}

}  // namespace holdfast::rpc
