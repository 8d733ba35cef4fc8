#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>

#include "config/key_value.h"
#include "rpc/events/event_cache.h"
#include "rpc/events/paced_output.h"

namespace holdfast::rpc::etcd {

/// The field `events` of a WatchResponse, encoded once for all watchers that receive it.
class WatchEvents {
 public:
  /// The changes [first, last) of the batch. The result keeps the batch alive.
  static std::shared_ptr<WatchEvents> of(const std::shared_ptr<KeyEvents>& batch, std::size_t first,
                                         std::size_t last);
  explicit WatchEvents(std::span<const config::Change> changes_in);

  const std::span<const config::Change> changes;
  const std::size_t protobuf_bytes;
  SharedText protobuf;             ///< follows the other fields of the response
  std::optional<SharedText> json;  ///< set by the JSON gateway
};

}  // namespace holdfast::rpc::etcd
