#pragma once

#include <cstddef>
#include <vector>

#include "rpc/methods/transactions.h"
#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/range_query.h"
#include "rpc/protocols/etcd/status.h"

/// A TxnRequest as a transaction of the call layer, and its answer back.
namespace holdfast::rpc::etcd {

struct AskedTransaction {
  Transact transact;
  std::vector<RangeQuery>
      queries;  ///< one for each of transact.reads; of a step that is no get, an empty one
};

/// `most`: comparisons, or operations of a branch. Errors: whatever is wrong with the request itself, in the
/// order in which etcd looks for it.
Outcome<AskedTransaction> read_transaction(const ::etcdserverpb::TxnRequest& asked, std::size_t most);

/// All but the answer's own header. `answer`: a whole one (rpc/reads/whole_reads.h).
/// Returns false, and leaves `out` incomplete, if its keys would take more than `max_bytes` of memory.
bool write_transaction(const Transact& asked, const std::vector<RangeQuery>& queries,
                       TransactionAnswer& answer, std::size_t max_bytes, ::etcdserverpb::TxnResponse& out);

}  // namespace holdfast::rpc::etcd
