#include "rpc/stages/blocking.h"

#include <algorithm>
#include <variant>

#include "base/check.h"
#include "rpc/auth/warn_list.h"
#include "rpc/request_traits.h"

namespace holdfast::rpc {

namespace {

using SubjectKind = node::Subject::Kind;

node::Subject subject_of(const GetRange& get, SubjectStorage& /*storage*/) {
  return {SubjectKind::kKeys, &get.range};
}
node::Subject subject_of(const BrowseKeys& browse, SubjectStorage& storage) {
  return {SubjectKind::kKeys, &(storage.range = config::KeyRange::prefix(browse.prefix))};
}
node::Subject subject_of(const SearchKeys& search, SubjectStorage& storage) {
  return {SubjectKind::kKeys, &(storage.range = config::KeyRange::prefix(search.prefix))};
}
node::Subject subject_of(const ListServices&, SubjectStorage& /*storage*/) {
  return {SubjectKind::kServices};
}
node::Subject subject_of(const ResolveService& resolve, SubjectStorage& /*storage*/) {
  return {SubjectKind::kServices, nullptr, resolve.service};
}
node::Subject subject_of(const ShowLocks& show, SubjectStorage& /*storage*/) {
  return {SubjectKind::kLocks, nullptr, show.lock};
}
node::Subject subject_of(const InspectLocks& inspect, SubjectStorage& /*storage*/) {
  if (inspect.cycles) return {SubjectKind::kLocks};  // a cycle can run through any lock
  return {inspect.holders_only ? SubjectKind::kLockHolders : SubjectKind::kLocks, nullptr, inspect.lock};
}

node::Subject subject_of(const QueryCatalog& query, SubjectStorage& storage) {
  if (query.reads_keys()) return {SubjectKind::kKeys, &(storage.range = query.key_range())};
  return {SubjectKind::kCatalog, nullptr, storage.name = query.topic()};
}

template <typename Read>
constexpr bool kHasSubject = requires(const Read& read, SubjectStorage& storage) {
  subject_of(read, storage);
};

template <typename Read>
bool allows_stale_result(const Read& read) {
  if constexpr (requires { read.serializable; }) return read.serializable;
  return false;
}

template <typename Read>
Revision last_change_of(node::Node& node, const Read& read) {
  // This member has just computed the exact index of such a query.
  if constexpr (std::is_same_v<Read, QueryCatalog>) return {};
  SubjectStorage storage;
  return node.changes().last_change(subject_of(read, storage));
}

struct ParkedRead {
  ParkedRead(ParkedCalls::Ticket parked, WarnList& warn_list, UserId user, const CallOptions& options,
             const Request& request)
      : ticket(std::move(parked)),
        read(warn_list, options.caller.get(), options.protocol, user, uses_of(request)) {}
  ParkedCalls::Ticket ticket;
  OpenRead read;
};

}  // namespace

Result<void> check_can_wait(const Request& request) {
  if (!std::visit([]<typename Read>(const Read&) { return kHasSubject<Read>; }, request)) {
    return fail(Errc::kInvalidArgument,
                "this method is not a blocking read; remove call.wait, which only the reads that return "
                "changedRevision accept");
  }
  if (const auto* const get = std::get_if<GetRange>(&request); get != nullptr && get->revision) {
    return fail(Errc::kInvalidArgument,
                "a read at a fixed revision never changes; remove either call.wait or get.revision");
  }
  return {};
}

Result<void> check_can_wait_here(const node::Node& node, const Request& request) {
  if (!node.freshness().is_behind || is_serializable(request)) return {};
  return fail(Errc::kUnavailable,
              "this member is behind the cluster and cannot wait for changes; use another member");
}

void set_changed_revision(node::Node& node, const Request& request, Answer& answer) {
  std::visit(
      [&]<typename Read>(const Read& read) {
        if constexpr (kHasSubject<Read>) {
          auto& result = std::get<typename RowOf<Read>::Answer>(answer);
          // A forwarded result can be newer than this member's state, and an older leader reports no change.
          if (!result.changed && result.revision > node.machine().revision())
            result.changed = result.revision;
          // This member's estimate always counts, because the next wait is compared with it.
          result.changed = std::max(result.changed, std::min(last_change_of(node, read), result.revision));
        }
      },
      request);
}

AfterRead after_read(node::Node& node, const Request& request, const Answer& answer, Revision after) {
  return std::visit(
      [&]<typename Read>(const Read& read) {
        if constexpr (kHasSubject<Read>) {
          const auto& result = std::get<typename RowOf<Read>::Answer>(answer);
          if (result.changed > after) return AfterRead::kRespond;
          // If an up-to-date member lacks the client's revision, the data was rolled back or wiped.
          if (after > result.revision)
            return allows_stale_result(read) ? AfterRead::kCatchUp : AfterRead::kRespond;
          // A restore gives keys their older revisions again, and starts a new history far above them.
          if (result.changed < after && after.next() < node.machine().first_watchable())
            return AfterRead::kRespond;
          // This member may have applied a change since the result was read.
          return last_change_of(node, read) > after ? AfterRead::kReadAgain : AfterRead::kPark;
        }
        return AfterRead::kRespond;
      },
      request);
}

std::shared_ptr<void> hold_parked_read(ParkedCalls::Ticket ticket, WarnList& warn_list, UserId user,
                                       const CallOptions& options, const Request& request) {
  return std::make_shared<ParkedRead>(std::move(ticket), warn_list, user, options, request);
}

ReadSubject::ReadSubject(const Request& request) {
  std::visit(
      [this]<typename Read>(const Read& read) {
        INVARIANT(kHasSubject<Read>, "only a read with a subject waits for a change");
        if constexpr (kHasSubject<Read>) subject_ = subject_of(read, storage_);
      },
      request);
}

}  // namespace holdfast::rpc
