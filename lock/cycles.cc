#include "lock/cycles.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

namespace holdfast::lock {

namespace {

/// Who waits for whom, in three kinds of nodes:
///
///     a wait   -> the wait ahead of it, and the holders of its lock, at each of its locks
///     holders  -> the lease of each; of a semaphore's, one that ends may be enough
///     a lease  -> the waits inside of it
///
/// What can end is struck out, one after the other. Each node that stays has an edge to another that stays.
class WaitGraph {
 public:
  explicit WaitGraph(const LockTable& locks) {
    for (const auto& [name, lock] : locks.all()) {
      if (!lock.queue.empty()) add(name, lock);
    }
    strike_out_what_can_end();
  }

  std::vector<Cycle> cycles() {
    std::vector<Cycle> found;
    for (Number first = 0; first < nodes_.size(); ++first) {
      if (nodes_[first].can_end()) continue;
      std::vector<Number> path;
      Number at = first;
      for (; !std::exchange(nodes_[at].is_visited, true); at = stuck_edge(at).to) path.push_back(at);
      const auto begin = std::find(path.begin(), path.end(), at);  // not there: it led to an earlier walk
      if (begin != path.end()) found.push_back(cycle_of({begin, path.end()}));
    }
    return found;
  }

 private:
  using Number = std::size_t;
  struct Edge {
    Number to = 0;
    const std::string* lock = nullptr;   // from a wait: where
    const std::string* owner = nullptr;  // to a wait ahead, or to a holder's lease: of that claim
  };
  struct Node {
    const Waiter* waiter = nullptr;  // of a wait
    std::vector<Edge> edges;
    std::vector<Number> awaited_by;
    std::size_t unfinished = 0;  // of its edges
    std::size_t tolerated = 0;   // so many of them need not end
    bool is_visited = false;

    bool can_end() const { return unfinished <= tolerated; }
  };

  void add(const std::string& name, const Lock& lock) {
    const Number holders = new_node();
    const std::size_t permits = lock.permits();
    nodes_[holders].tolerated = permits == 0 ? 0 : permits - 1;
    for (const auto& [token, holder] : lock.holders) {
      link(holders, {node_of(leases_, holder.lease), nullptr, &holder.owner});
    }
    const Waiter* ahead = nullptr;
    for (const auto& [ticket, waiter] : lock.queue.waiters()) {
      const Number wait = node_of(waits_, ticket);
      if (!lock.admits(waiter.mode, waiter.terms.permits) || permits != 0) link(wait, {holders, &name});
      if (ahead != nullptr) link(wait, {waits_.at(ahead->ticket), &name, &ahead->owner});
      ahead = &waiter;
      if (std::exchange(nodes_[wait].waiter, &waiter) != nullptr) continue;  // met at another of its locks
      link(node_of(leases_, waiter.lease), {wait});
      for (const LeaseId lease : waiter.terms.around) link(node_of(leases_, lease), {wait});
    }
  }

  Number new_node() {
    nodes_.emplace_back();
    return nodes_.size() - 1;
  }
  template <typename Key>
  Number node_of(std::map<Key, Number>& known, Key key) {
    const auto [node, is_new] = known.try_emplace(key);
    if (is_new) node->second = new_node();
    return node->second;
  }
  void link(Number from, Edge edge) {
    nodes_[from].edges.push_back(edge);
    ++nodes_[from].unfinished;
    nodes_[edge.to].awaited_by.push_back(from);
  }

  void strike_out_what_can_end() {
    std::vector<Number> ending;
    for (Number number = 0; number < nodes_.size(); ++number) {
      if (nodes_[number].can_end()) ending.push_back(number);
    }
    for (std::size_t next = 0; next < ending.size(); ++next) {
      for (const Number number : nodes_[ending[next]].awaited_by) {
        if (--nodes_[number].unfinished == nodes_[number].tolerated) ending.push_back(number);
      }
    }
  }

  const Edge& stuck_edge(Number from) const {
    const std::vector<Edge>& edges = nodes_[from].edges;
    return *std::find_if(edges.begin(), edges.end(),
                         [this](const Edge& edge) { return !nodes_[edge.to].can_end(); });
  }

  Cycle cycle_of(const std::vector<Number>& path) const {
    Cycle cycle;
    for (const Number number : path) {
      const Waiter* const waiter = nodes_[number].waiter;
      if (waiter == nullptr) continue;
      const Edge& edge = stuck_edge(number);
      const std::string& blocker = edge.owner != nullptr ? *edge.owner : *stuck_edge(edge.to).owner;
      cycle.push_back({*edge.lock, waiter->lease, waiter->owner, blocker});
    }
    return cycle;
  }

  std::vector<Node> nodes_;
  std::map<Ticket, Number> waits_;
  std::map<LeaseId, Number> leases_;
};

}  // namespace

std::vector<Cycle> find_cycles(const LockTable& locks) {
  return locks.waiters() == 0 ? std::vector<Cycle>() : WaitGraph(locks).cycles();
}

}  // namespace holdfast::lock
