#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "config/key_value.h"
#include "node/history/past_reads.h"
#include "node/node.h"
#include "rpc/loop.h"
#include "rpc/methods/keys.h"

namespace holdfast::rpc {

/// Sorts keys that are in order of key. Equal ones stay in that order, except when keys are sorted by key.
void sort_keys(std::vector<config::KeyValue>& keys, SortBy by, bool descending);

/// Reads a page of a range as of revision `at`: what GetRange asks for, whatever its own revision says, in
/// `room` bytes of a message. `done` may run at once. Errors: those of node::PastReads, kLimitExceeded.
/// Returns: what is to be kept until then.
node::PastReads::Reading read_range(Loop& loop, node::Node& node, const GetRange& wanted, Revision at,
                                    std::size_t room, Callback<void(Result<RangePage>)> done);

/// What comes of keys that were found already: filters, sorts, skips and limits them as GetRange asks, in
/// `room` bytes. `count`: of the range, before that.
RangePage page_of(std::vector<config::KeyValue> keys, std::uint64_t count, const GetRange& wanted,
                  Revision at, std::size_t room);

}  // namespace holdfast::rpc
