#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/history/past_reads.h"
#include "rpc/method.h"
#include "rpc/methods/page.h"
#include "state/timeline/event.h"

/// The reads of the timeline. schema/api.capnp describes the fields.
namespace holdfast::rpc {

/// Sent: DO NOT CHANGE THE NUMBERS.
enum class EventKind : std::uint8_t { kService = 0, kLock = 1, kKey = 2, kCluster = 3, kPolicy = 4 };

struct EventFilter {
  std::vector<EventKind> kinds = {};
  std::string service = {};
  std::string lock = {};
  std::string prefix = {};
  std::string user = {};
  WallTime since{0};
  WallTime until{0};  ///< zero: no limit
};

struct EventList {
  std::vector<timeline::Event> events;  ///< newest first
  std::vector<std::pair<EventKind, WallTime>> complete_since;
  std::string newest;
  PageEnd page = {};
  std::vector<node::FoldedChanges> folded = {};  ///< one for each event, or empty
};

/// Merges the stored events with the changes in the key history, by revision.
struct ListEvents {
  EventFilter filter = {};
  std::string after = {};
  bool serializable = false;
  std::optional<Page> page = {};
  bool fold = false;

  using Declaration = Declare<"list_events", EventList, Limits::kValidated, Filter::kInRead>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.login(); }
  Result<void> validate() const;
  void start(node::Node& node, const Gate& gate, Pending pending) const;
};

struct LossList {
  struct Loss {
    std::string service;
    std::uint64_t lost = 0;
    std::uint64_t instances = 0;
    std::string last_id = {};
    WallTime last{0};
  };
  std::vector<Loss> services;
  PageEnd page = {};
};

struct ListLosses {
  bool serializable = false;
  std::optional<Page> page = {};

  using Declaration = Declare<"list_losses", LossList, Limits::kMessageSize, Filter::kInRead, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.login(); }
  std::size_t cost() const { return kCostOfPage; }
  Result<LossList> read(const node::Node& node, const Gate& gate, UserId user) const;
};

}  // namespace holdfast::rpc
