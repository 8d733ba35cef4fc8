#include "rpc/reads/own_writes.h"

#include <algorithm>
#include <type_traits>
#include <variant>

#include "rpc/service_context.h"

namespace holdfast::rpc {

namespace {

template <typename T, typename... Types>
constexpr bool kIsAmong = (std::is_same_v<T, Types> || ...);

template <typename Asked>
bool reads_local_state(const Asked& asked) {
  if constexpr (std::is_same_v<Asked, Transact>) {
    const auto is_local = [](const Transact::Read& read) { return read.get.serializable; };
    return state::is_read_only(asked.transaction) && std::ranges::any_of(asked.reads, is_local);
  } else if constexpr (std::is_same_v<Asked, WatchService>) {
    return !asked.is_linearizable;
  } else if constexpr (kIsAmong<Asked, WatchKeys, HashKeys, ListAttachedKeys>) {
    return true;
  } else if constexpr (requires { asked.serializable; }) {
    return asked.serializable;
  } else {
    return false;
  }
}

}  // namespace

void record_acknowledgement(ServiceContext& context, const Request& write, const Answer& answer) {
  if (std::holds_alternative<Compact>(write)) {
    return context.read_fence.acknowledge_compaction(std::get<state::Done>(answer).revision);
  }
  std::visit(
      [&context]<typename Answered>(const Answered& answered) {
        if constexpr (kIsAmong<Answered, state::Done, state::Deleted, TransactionAnswer, node::Grant,
                               state::KeysEdited>) {
          context.read_fence.acknowledge_write(answered.revision);
        }
      },
      answer);
}

bool must_await_own_writes(const ServiceContext& context, const Request& request) {
  if (!context.read_fence.is_closed()) return false;
  // Writes cannot change an applied revision, so the later pages of a range read do not wait for them.
  const auto* const get = std::get_if<GetRange>(&request);
  const bool reads_past = get != nullptr && get->revision && get->revision <= context.revision();
  if (reads_past && !context.read_fence.awaits_compaction()) return false;
  return std::visit([](const auto& asked) { return reads_local_state(asked); }, request);
}

}  // namespace holdfast::rpc
