#include "rpc/propose.h"

#include <variant>

namespace holdfast::rpc {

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
