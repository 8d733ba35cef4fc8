#include "rpc/request_traits.h"

#include <variant>

namespace holdfast::rpc {

namespace {

bool is_read_only_transaction(const Request& request) {
  const auto* const transact = std::get_if<Transact>(&request);
  return transact != nullptr && state::is_read_only(transact->transaction);
}

}  // namespace

AnsweredBy answered_by(const Request& request) {
  if (is_read_only_transaction(request)) return AnsweredBy::kAnyMember;
  // Any member serves the many observers of a lock's holders. Only the leader knows the ages of the waiters.
  const auto* const inspect = std::get_if<InspectLocks>(&request);
  if (inspect != nullptr && !inspect->holders_only && !inspect->serializable) return AnsweredBy::kLeader;
  const AnsweredBy by = Methods::kAnsweredBy[request.index()];
  return by == AnsweredBy::kLeader && is_serializable(request) ? AnsweredBy::kAnyMember : by;
}

IfLost if_lost(const Request& request) {
  // Consul's clients do not repeat a report that fails, and repeating it is harmless.
  const auto* const change = std::get_if<state::ChangeCatalog>(&request);
  if (change != nullptr && std::holds_alternative<catalog::ReportTtl>(change->edit)) return IfLost::kRepeat;
  return is_read_only_transaction(request) ? IfLost::kReadAgain : Methods::kIfLost[request.index()];
}

bool is_serializable(const Request& request) {
  return std::visit(
      []<typename Method>(const Method& method) -> bool {
        if constexpr (requires { method.serializable; }) return method.serializable;
        return RowOf<Method>::kAnsweredBy == AnsweredBy::kThisMember;
      },
      request);
}

bool is_ordered_write(const Request& request) {
  if (if_lost(request) != IfLost::kUnknown) return false;
  return std::holds_alternative<Transact>(request) || !Methods::kIsMultiStep[request.index()];
}

bool waits_in_lock_queue(const Request& request) {
  const auto* const acquire = std::get_if<AcquireLock>(&request);
  return acquire != nullptr && acquire->acquire.queue && !acquire->returns_when_queued;
}

}  // namespace holdfast::rpc
