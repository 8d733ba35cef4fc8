#include "rpc/protocols/etcd/range_query.h"

#include <limits>

#include "rpc/protocols/etcd/header.h"
#include "rpc/reads/range_read.h"

namespace holdfast::rpc::etcd {

namespace {

using ::etcdserverpb::RangeRequest;

/// Zero: no bound. Below it: no revision is that low.
RevisionBounds bounds_of(std::int64_t least, std::int64_t most) {
  if (most < 0) return {Revision(std::numeric_limits<std::uint64_t>::max()), {}};
  return {Revision(static_cast<std::uint64_t>(least < 0 ? 0 : least)),
          Revision(static_cast<std::uint64_t>(most))};
}

/// Returns: none for a target that etcd's API does not have; it is ignored.
std::optional<SortBy> sort_by(RangeRequest::SortTarget target) {
  switch (target) {
    case RangeRequest::KEY:
      return SortBy::kKey;
    case RangeRequest::VERSION:
      return SortBy::kVersion;
    case RangeRequest::CREATE:
      return SortBy::kCreateRevision;
    case RangeRequest::MOD:
      return SortBy::kModRevision;
    case RangeRequest::VALUE:
      return SortBy::kValue;
    default:
      return std::nullopt;
  }
}

}  // namespace

Outcome<RangeQuery> read_range_query(const RangeRequest& asked) {
  if (asked.key().empty()) return refuse(refusals::kKeyNotProvided);
  RangeQuery query;
  GetRange& get = query.get;
  get.range = range_of(asked.key(), asked.range_end());
  if (asked.revision() > 0) get.revision = Revision(static_cast<std::uint64_t>(asked.revision()));
  get.count_only = asked.count_only();
  get.serializable = asked.serializable();
  get.mod_revision = bounds_of(asked.min_mod_revision(), asked.max_mod_revision());
  get.create_revision = bounds_of(asked.min_create_revision(), asked.max_create_revision());
  if (asked.limit() > 0) query.limit = static_cast<std::uint64_t>(asked.limit());

  const bool has_order = asked.sort_order() != RangeRequest::NONE;
  const bool is_known =
      asked.sort_order() == RangeRequest::ASCEND || asked.sort_order() == RangeRequest::DESCEND;
  if (is_known || (!has_order && asked.sort_target() != RangeRequest::KEY)) {
    query.sort_by = sort_by(asked.sort_target());
    query.descending = asked.sort_order() == RangeRequest::DESCEND;
  }
  query.keys_only = asked.keys_only();
  get.keys_only = query.keys_only && query.sort_by != SortBy::kValue;
  // What is sorted is limited afterwards. A target without an order is special: of the keys in their order
  // one more than the limit is sorted, unless there is a filter.
  const bool has_filter = get.mod_revision.is_set() || get.create_revision.is_set();
  if (query.limit > 0 && !(query.sort_by && (has_order || has_filter))) {
    get.limit = query.limit + (query.sort_by ? 1 : 0);
  }
  return query;
}

void arrange(const RangeQuery& query, RangePage& page) {
  if (query.sort_by) sort_keys(page.entries, *query.sort_by, query.descending);
  if (query.limit == 0 || page.entries.size() <= query.limit) return;
  page.entries.resize(static_cast<std::size_t>(query.limit));
  page.more = true;
}

}  // namespace holdfast::rpc::etcd
