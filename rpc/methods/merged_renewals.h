#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "rpc/methods/leases.h"

namespace holdfast::rpc {

struct MergedKeptAlive {
  struct Part {
    /// False if the part needs more than the leader's current state to be decided, as a denial does. The
    /// follower then forwards that renewal alone.
    bool is_decided = false;
    UserId token_user = {};  ///< see ForwardResult
  };
  KeptAlive all;
  std::vector<Part> parts;
};

/// The renewals of several callers, which a follower forwards in one request. The leader authorizes each part
/// for its own caller. An internal method.
struct MergedKeepAlive {
  struct Part {
    std::shared_ptr<const Caller> caller;  ///< null: the follower itself. Owners: see CallOptions
    std::uint32_t leases = 0;              ///< how many of `all` belong to this part
  };
  KeepAlive all;
  std::vector<Part> parts;

  void add(const KeepAlive& renewal, std::shared_ptr<const Caller> caller);

  using Declaration = Declare<"merged_keep_alive", MergedKeptAlive, Limits::kValidated, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kLeader); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  Result<void> validate() const;
  void start(node::Node& node, Gate& gate, Duration within, Pending pending) const;
};

/// The response to `renewal`, whose leases start at index `first` of the merged request.
/// Returns: nothing if `all` is too short.
std::optional<KeptAlive> part_of(const KeptAlive& all, std::size_t first, const KeepAlive& renewal);

}  // namespace holdfast::rpc
