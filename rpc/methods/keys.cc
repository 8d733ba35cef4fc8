#include "rpc/methods/keys.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/limits.h"
#include "rpc/propose.h"
#include "rpc/reads/range_read.h"
#include "rpc/wire_size.h"

namespace holdfast::rpc {

namespace {

RangePage read_newest(const state::Machine& machine, const GetRange& wanted) {
  RangePage page;
  page.revision = machine.revision();
  page.keys_only = wanted.keys_only;
  auto [row, last] = machine.config().range(wanted.range);
  if (!wanted.count_only) {
    const std::size_t most = wanted.limit == 0
                                 ? limits::kMaxReadPageEntries
                                 : std::min<std::uint64_t>(wanted.limit, limits::kMaxReadPageEntries);
    for (; row != last && page.entries.size() < most && page.bytes < limits::kMaxReadPageBytes; ++row) {
      page.entries.push_back(row->second.now);
      page.bytes += wire_bytes(page.entries.back(), wanted.keys_only);
    }
    page.more = row != last;
  }
  page.count = wanted.count_only || page.more ? machine.config().count(wanted.range) : page.entries.size();
  return page;
}

/// The revision of an earlier page, if it is of another history, is another one.
Result<void> check_epoch(const state::Machine& machine, const GetRange& wanted) {
  const bool is_same = wanted.epoch == 0 || wanted.revision > machine.revision() ||
                       machine.epochs().at(wanted.revision) == wanted.epoch;
  if (is_same) return {};
  return fail(Errc::kCompacted,
              "the cluster's data was rolled back or wiped after the first page was read; start again from "
              "the first page",
              machine.revision());
}

Error is_behind(const state::Machine& machine) {
  return {Errc::kUnavailable,
          "this member has only reached revision " + std::to_string(machine.revision().value()) +
              "; try again, or use another member",
          machine.revision()};
}

/// Ends `pending` with what a read of the past comes to. `begin` is given where to say that, and returns the
/// reading.
template <typename Found, typename Begin>
void read_past(Pending pending, Begin begin) {
  pending.schedule(kCostOfPage, [begin = std::move(begin)](Pending wanted) mutable {
    struct Work {
      explicit Work(Pending from) : pending(std::move(from)) {}
      Pending pending;
      node::PastReads::Reading reading;
    };
    auto work = std::make_shared<Work>(std::move(wanted));  // owner: the call
    work->pending.keep(work);
    auto reading = begin([weak = std::weak_ptr(work)](Result<Found> found) {
      const auto alive = weak.lock();
      if (alive) alive->pending.end(std::move(found));
    });
    work->reading = std::move(reading);
  });
}

/// `end`: the revision after the newest.
Result<void> check_compaction(Revision first, Revision end) {
  if (first <= end) return {};
  return fail(Errc::kInvalidArgument, "the history cannot start at revision " +
                                          std::to_string(first.value()) + ": the latest revision is " +
                                          std::to_string(end.previous().value()));
}

}  // namespace

Result<void> GetRange::validate() const {
  if (sort_by <= SortBy::kValue) return {};
  return fail(Errc::kInvalidArgument, "this version does not support the requested sort order");
}

void GetRange::start(Loop& loop, node::Node& node, Pending pending) const {
  const state::Machine& machine = node.machine();
  if (auto same = check_epoch(machine, *this); !same) return pending.end(fail(std::move(same.error())));
  if (serializable && revision > machine.revision()) return pending.end(fail(is_behind(machine)));
  if (is_plain()) {
    const std::size_t cost = range.is_one_key() ? 1 : kCostOfPage;
    return pending.schedule_response(cost, [this, &machine](Pending&) -> Result<Answer> {
      RangePage page = read_newest(machine, *this);
      page.epoch = machine.epochs().at(page.revision);
      return Answer(std::move(page));
    });
  }
  read_past<RangePage>(std::move(pending), [this, &loop, &node, &machine](auto done) {
    auto found = [&machine, done = std::move(done)](Result<RangePage> page) mutable {
      if (page) page->epoch = machine.epochs().at(page->revision);
      done(std::move(page));
    };
    return read_range(loop, node, *this, revision ? revision : machine.revision(), limits::kMaxReadPageBytes,
                      std::move(found));
  });
}

void ListChanges::start(node::Node& node, Pending pending) const {
  read_past<node::ChangesPage>(std::move(pending), [this, &node](auto done) {
    const std::uint64_t most = limit == 0 ? limits::kMaxReadPageEntries : limit;
    const Revision newest = node.machine().revision();
    auto found = [newest, done = std::move(done)](Result<node::ChangesPage> page) mutable {
      if (page) page->revision = newest;
      done(std::move(page));
    };
    return node.past_reads().read(
        node::PastChanges{range, before, std::min<std::uint64_t>(most, limits::kMaxReadPageEntries),
                          limits::kMaxReadPageBytes, after},
        std::move(found));
  });
}

void FindRevision::start(node::Node& node, Pending pending) const {
  read_past<state::Done>(std::move(pending), [this, &node](auto done) {
    auto found = [done = std::move(done)](Result<Revision> revision) mutable {
      if (!revision) return done(fail(std::move(revision.error())));
      done(state::Done{*revision});
    };
    return node.past_reads().find_revision(time, node.wall_time(), std::move(found));
  });
}

config::Delete DeleteRange::operation() const {
  config::Delete bounded = remove;
  if (remove.range.is_one_key()) bounded.partial = false;
  return bounded;
}

/// The route is linearizable, so that only a revision that really does not exist yet is rejected.
void Compact::start(const node::Node& node, Proposer& proposer, Duration within, Pending pending) const {
  const Revision end = node.machine().revision().next();
  if (auto exists = check_compaction(first, end); !exists)
    return pending.end(fail(std::move(exists.error())));
  proposer.write<state::Done>({state::CompactHistory{first ? first : end, /*is_requested=*/true}}, within,
                              std::move(pending));
}

}  // namespace holdfast::rpc
