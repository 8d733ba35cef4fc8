#pragma once

#include <capnp/schema.h>

#include <cstddef>
#include <map>
#include <memory>

#include "net/capnp/call_pipeline.h"
#include "rpc/events/event_cache.h"
#include "rpc/events/paced_output.h"

namespace holdfast::rpc {

/// A call of a Watcher interface, encoded once for all watchers that receive it. The lists in its parameters
/// never change. Each watcher sets the other parameters, such as its position, just before it sends the call.
/// Owners: its batch in the EventCache, and the watchers that are sending it.
struct EncodedEvent {
  EncodedEvent(capnp::InterfaceSchema::Method method_in, std::size_t bytes_in);

  const capnp::InterfaceSchema::Method method;
  const std::size_t bytes;  ///< an estimate
  net::SharedCall call;
  std::map<unsigned, SharedText> json_lists;  ///< for watchers over HTTP, by the list's pointer index
  std::shared_ptr<KeyEvents> batch;           ///< null if the batch owns this event
};

/// Config.Watcher.changes, with as many changes from index `first` on as fit in one message. The result
/// keeps `batch` alive, so that the cache finds the batch while any watcher is still sending changes.
std::shared_ptr<EncodedEvent> encode_event(const std::shared_ptr<KeyEvents>& batch, std::size_t first);
/// Registry.Watcher.changes. The result keeps `batch` alive.
std::shared_ptr<EncodedEvent> encode_event(const std::shared_ptr<InstanceEvents>& batch);
/// The method `ended` of either Watcher interface.
std::shared_ptr<EncodedEvent> encode_ended(capnp::InterfaceSchema watcher, const Error& error);

}  // namespace holdfast::rpc
