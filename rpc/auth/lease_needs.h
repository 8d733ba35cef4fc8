#pragma once

#include <map>
#include <optional>
#include <utility>

#include "auth/name_ranges.h"
#include "state/access.h"

namespace holdfast::rpc {

/// Finds the permissions that a client lacks to keep using what is attached to a lease: to release a lock,
/// register an instance or put a key. Requires: the tables do not change while this object lives.
class LeaseNeeds {
 public:
  explicit LeaseNeeds(const state::Tables& tables) : tables_(tables) {}

  /// Returns the first missing permission. The cost grows with the user's permissions, and only
  /// logarithmically with the attachments. A zero `user` is an unauthenticated client.
  std::optional<state::Use> first_missing(UserId user, LeaseId lease);

 private:
  template <typename Names>
  std::optional<state::Use> first_missing(UserId user, Right::Kind kind, const Names* names);
  const auth::NameRanges& writable(UserId user, Right::Kind kind);

  const state::Tables& tables_;
  std::map<std::pair<UserId, Right::Kind>, auth::NameRanges> writable_;
};

}  // namespace holdfast::rpc
