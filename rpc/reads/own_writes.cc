#include "rpc/reads/own_writes.h"

#include <algorithm>
#include <type_traits>
#include <variant>

#include "rpc/request_traits.h"

namespace holdfast::rpc {

namespace {

template <typename T, typename... Types>
constexpr bool kIsAmong = (std::is_same_v<T, Types> || ...);

template <typename Method>
bool reads_local_state(const Method& method) {
  if constexpr (std::is_same_v<Method, Transact>) {
    const auto is_local = [](const Transact::Read& read) { return read.get.serializable; };
    return state::is_read_only(method.transaction) && std::ranges::any_of(method.reads, is_local);
  } else if constexpr (std::is_same_v<Method, WatchService>) {
    return !method.is_linearizable;
  } else if constexpr (kIsAmong<Method, WatchKeys, HashKeys, ListAttachedKeys>) {
    return true;
  } else if constexpr (requires { method.serializable; }) {
    return method.serializable;
  } else {
    return false;
  }
}

}  // namespace

void record_acknowledgement(ReadFence& fence, const Request& request, const Answer& answer) {
  if (is_read(request)) return;
  if (std::holds_alternative<Compact>(request)) {
    return fence.acknowledge_compaction(std::get<state::Done>(answer).revision);
  }
  std::visit(
      [&fence]<typename Response>(const Response& response) {
        if constexpr (kIsAmong<Response, state::Done, state::Deleted, TransactionAnswer, node::Grant,
                               state::KeysEdited>) {
          fence.acknowledge_write(response.revision);
        }
      },
      answer);
}

bool must_await_own_writes(const ReadFence& fence, const state::Machine& machine, const Request& request) {
  if (!fence.is_closed()) return false;
  // Writes cannot change an applied revision, so the later pages of a range read do not wait for them.
  const auto* const get = std::get_if<GetRange>(&request);
  const bool reads_past = get != nullptr && get->revision && get->revision <= machine.revision();
  if (reads_past && !fence.awaits_compaction()) return false;
  return std::visit([](const auto& method) { return reads_local_state(method); }, request);
}

}  // namespace holdfast::rpc
