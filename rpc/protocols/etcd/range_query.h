#pragma once

#include <cstdint>
#include <optional>

#include "rpc/methods/keys.h"
#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/status.h"

namespace holdfast::rpc::etcd {

/// What a RangeRequest asks for: keys that are read in their order, and what is then done with them. The
/// order of the answer is made here, where all keys are: a page of GetRange would be sorted by itself.
struct RangeQuery {
  GetRange get;
  bool keys_only = false;  ///< in the answer; to sort by them, values have to be read
  std::optional<SortBy> sort_by;
  bool descending = false;
  std::uint64_t limit = 0;  ///< of the answer; 0: none
};

Outcome<RangeQuery> read_range_query(const ::etcdserverpb::RangeRequest& asked);

/// Sorts and limits what `query.get` found, all of it.
void arrange(const RangeQuery& query, RangePage& page);

}  // namespace holdfast::rpc::etcd
