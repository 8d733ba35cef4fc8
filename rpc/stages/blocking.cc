#include "rpc/stages/blocking.h"

#include <algorithm>
#include <variant>

#include "base/check.h"
#include "rpc/auth/warn_list.h"

namespace holdfast::rpc {

namespace {

template <typename Read>
concept BlockingRead = requires {
  &Read::waits_for;
};

template <typename Read>
Revision last_change_of(node::Node& node, const Read& read) {
  if constexpr (requires { Read::kSetsChanged; }) return {};
  SubjectStorage storage;
  return node.changes().last_change(read.waits_for(storage));
}

struct ParkedRead {
  ParkedRead(ParkedCalls::Ticket parked, WarnList& warn_list, UserId user, const CallOptions& options,
             const Request& request)
      : ticket(std::move(parked)),
        read(warn_list, options.caller.get(), options.protocol, user, uses_of(request)) {}
  ParkedCalls::Ticket ticket;
  OpenRead read;
  std::optional<WatcherList::Entry> listed;
};

}  // namespace

Result<void> check_can_wait(const Request& request) {
  if (!visit_method(request, []<typename Read>(const Read&) { return BlockingRead<Read>; })) {
    return fail(Errc::kInvalidArgument,
                "this method is not a blocking read; remove call.wait, which only the reads that return "
                "changedRevision accept");
  }
  if (fixed_revision_of(request)) {
    return fail(Errc::kInvalidArgument,
                "a read at a fixed revision never changes; remove either call.wait or get.revision");
  }
  return {};
}

Result<void> check_can_wait_here(const node::Node& node, const Route& route) {
  if (!node.freshness().is_behind || route.consistency == Consistency::kSerializable) return {};
  return fail(Errc::kUnavailable,
              "this member is behind the cluster and cannot wait for changes; use another member");
}

void set_changed_revision(node::Node& node, const Request& request, Answer& answer) {
  visit_method(request, [&]<typename Read>(const Read& read) {
    if constexpr (BlockingRead<Read>) {
      auto& result = std::get<ResponseOf<Read>>(answer);
      // A forwarded result can be newer than this member's state.
      if (!result.changed && result.revision > node.machine().revision()) result.changed = result.revision;
      // This member's estimate always counts, because the next wait is compared with it.
      result.changed = std::max(result.changed, std::min(last_change_of(node, read), result.revision));
    }
  });
}

AfterRead after_read(node::Node& node, const Request& request, const Answer& answer, Revision after) {
  return visit_method(request, [&]<typename Read>(const Read& read) {
    if constexpr (BlockingRead<Read>) {
      const auto& result = std::get<ResponseOf<Read>>(answer);
      if (result.changed > after) return AfterRead::kRespond;
      // If an up-to-date member lacks the client's revision, the data was rolled back or wiped.
      if (after > result.revision)
        return read.route().consistency == Consistency::kSerializable ? AfterRead::kCatchUp
                                                                      : AfterRead::kRespond;
      // A restore gives keys their older revisions again, and starts a new history far above them.
      if (result.changed < after && after.next() < node.machine().first_watchable())
        return AfterRead::kRespond;
      // This member may have applied a change since the result was read.
      return last_change_of(node, read) > after ? AfterRead::kReadAgain : AfterRead::kPark;
    }
    return AfterRead::kRespond;
  });
}

std::shared_ptr<void> hold_parked_read(ParkedCalls::Ticket ticket, WarnList& warn_list, WatcherList& watchers,
                                       UserId user, const CallOptions& options, const Request& request) {
  auto parked = std::make_shared<ParkedRead>(std::move(ticket), warn_list, user, options, request);
  const std::span<const Use> uses = parked->read.uses();
  if (options.caller && uses.size() == 1 &&
      (uses.front().what == What::kKeys || uses.front().what == What::kServices)) {
    const char* const protocol = std::holds_alternative<QueryCatalog>(request) ? "consul"
                                 : options.protocol == Protocol::kHttp         ? "http"
                                                                               : "capnp";
    parked->listed.emplace(watchers, ListedWatch{*options.caller, user, protocol, uses});
  }
  return parked;
}

ReadSubject::ReadSubject(const Request& request) {
  visit_method(request, [this]<typename Read>(const Read& read) {
    INVARIANT(BlockingRead<Read>, "only a read with a subject waits for a change");
    if constexpr (BlockingRead<Read>) subject_ = read.waits_for(storage_);
  });
}

}  // namespace holdfast::rpc
