#include "rpc/propose.h"

#include <algorithm>
#include <string>
#include <variant>

#include "schema/instance.h"

namespace holdfast::rpc {

namespace {

std::size_t content_bytes(const config::Put& put) { return put.key.size() + put.value.size(); }

std::size_t content_bytes(const Transact& transact) { return state::content_bytes(transact.transaction); }

std::size_t content_bytes(const state::RegisterInstance& wish) {
  return wish.service.size() + instance_text_bytes(wish.instance);
}

}  // namespace

Result<void> check_size(const Request& request, const ServiceContext& context) {
  const bool may_be_larger = context.node.machine().feature_level() >= state::level::kSecondRelease;
  const std::size_t most =
      may_be_larger ? context.limits.bytes : std::min(context.limits.bytes, limits::kMaxRequestBytes);
  std::size_t bytes = 0;
  std::visit(
      [&bytes]<typename Asked>(const Asked& asked) {
        if constexpr (requires { content_bytes(asked); }) bytes = content_bytes(asked);
      },
      request);
  if (bytes > most) {
    return fail(Errc::kLimitExceeded,
                "the request has " + std::to_string(bytes) + " bytes of keys and values, but the limit is " +
                    std::to_string(most) + "; split the request, or raise holdfastd --max-request-bytes");
  }
  const auto* const transact = std::get_if<Transact>(&request);
  return transact ? state::check_operations(transact->transaction, context.limits.operations)
                  : Result<void>();
}

namespace {

// The largest of the others.
constexpr std::size_t kSmallBytes = 256;

}  // namespace

std::size_t size_in_log(const state::Operation& operation) {
  std::size_t bytes = kSmallBytes;
  if (const auto* const put = std::get_if<config::Put>(&operation)) {
    bytes += put->key.size() + put->value.size();
  } else if (const auto* const transaction = std::get_if<state::Transaction>(&operation)) {
    bytes += state::content_bytes(*transaction);
  } else if (const auto* const edit = std::get_if<state::EditKeys>(&operation)) {
    bytes += state::content_bytes(*edit);
  }
  return bytes;
}

Error reused_sequence() {
  return {Errc::kInvalidArgument,
          "the session has already used this sequence number for another kind of request; number requests "
          "from 1 and use each number once",
          {}};
}

}  // namespace holdfast::rpc
