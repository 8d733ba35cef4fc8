#include "rpc/reads/parked_calls.h"

#include <algorithm>
#include <utility>

#include "raft/quorum.h"
#include "rpc/events/cluster_monitor.h"

namespace holdfast::rpc {

namespace {

std::vector<std::string> announced_endpoints(const node::Node& node) {
  std::vector<std::string> endpoints;
  for (const MemberId id : raft::all_members(node.membership())) {
    if (std::string endpoint = node.client_endpoint(id); !endpoint.empty())
      endpoints.push_back(std::move(endpoint));
  }
  std::sort(endpoints.begin(), endpoints.end());
  endpoints.erase(std::unique(endpoints.begin(), endpoints.end()), endpoints.end());
  return endpoints;
}

}  // namespace

struct ParkedCalls::Parked {
  Parked(node::ChangeTracker& tracker, List& calls, Callback<void()> callback)
      : changes(tracker),
        list(&calls),
        place(calls.insert(calls.end(), this)),
        on_wake(std::move(callback)) {}
  ~Parked() { leave(); }
  Parked(const Parked&) = delete;
  Parked& operator=(const Parked&) = delete;

  /// Returns: false if the call has already left.
  bool leave() {
    if (list == nullptr) return false;
    std::exchange(list, nullptr)->erase(place);
    changes.unsubscribe(subscription);
    return true;
  }
  /// May destroy this object.
  void wake() {
    if (leave()) std::exchange(on_wake, {})();
  }

  node::ChangeTracker& changes;
  List* list;
  const List::iterator place;
  Callback<void()> on_wake;
  Callback<bool()> is_revoked;
  node::ChangeTracker::Id subscription = 0;
  std::unique_ptr<Loop::Timer> limit;
};

ParkedCalls::Ticket ParkedCalls::await_change(const node::Subject& subject, Revision after, Duration limit,
                                              Callback<void()> wake, Callback<bool()> is_revoked) {
  monitor_.start();
  auto parked = std::make_shared<Parked>(node_.changes(), for_change_, std::move(wake));
  parked->is_revoked = std::move(is_revoked);
  // The tracker collects its callbacks before it runs them, and an earlier callback may end this call.
  const auto wake_if_parked = [weak = std::weak_ptr(parked)] {
    if (const auto alive = weak.lock()) alive->wake();
  };
  parked->subscription = parked->changes.subscribe(subject, after, wake_if_parked);
  parked->limit = loop_.after(limit, wake_if_parked);
  return parked;
}

ParkedCalls::Ticket ParkedCalls::await_endpoints(Callback<void()> wake) {
  monitor_.start();
  return std::make_shared<Parked>(node_.changes(), for_endpoints_, std::move(wake));
}

const std::vector<std::string>& ParkedCalls::endpoints() {
  if (for_endpoints_.empty()) update_endpoints();
  return endpoints_;
}

void ParkedCalls::stop() {
  is_stopping_ = true;
  wake_all(for_change_);
  wake_all(for_endpoints_);
}

void ParkedCalls::wake_all(List& calls) {
  while (!calls.empty()) calls.front()->wake();
}

void ParkedCalls::update(bool is_stale) {
  if (!std::exchange(was_stale_, is_stale) && is_stale) wake_all(for_change_);
  if (!for_endpoints_.empty()) update_endpoints();
  wake_revoked();
}

void ParkedCalls::wake_revoked() {
  const auth::AuthTable& users = node_.machine().auth();
  if (std::exchange(users_revision_, users.revision()) == users.revision() ||
      users.revocations().all().empty())
    return;
  // These calls only add a task when they wake, so no other call leaves the list.
  for (auto next = for_change_.begin(); next != for_change_.end();) {
    Parked& call = **next++;
    if (call.is_revoked && call.is_revoked()) call.wake();
  }
}

void ParkedCalls::update_endpoints() {
  if (!node_.leader()) return;
  std::vector<std::string> announced = announced_endpoints(node_);
  if (announced == endpoints_) return;
  endpoints_ = std::move(announced);
  wake_all(for_endpoints_);
}

}  // namespace holdfast::rpc
