#pragma once

#include <capnp/capability.h>
#include <capnp/schema.h>
#include <kj/refcount.h>

#include <cstddef>
#include <map>
#include <memory>

#include "net/capnp/call_pipeline.h"
#include "net/capnp/compatibility.h"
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
  std::map<unsigned, SharedText> json_lists;  ///< for watchers over HTTP, by the index of the parameter
};

/// Config.Watcher.changes, with as many changes from index `first` on as fit in one message.
std::shared_ptr<EncodedEvent> encode_event(KeyEvents& events, std::size_t first);
/// Registry.Watcher.changes.
std::shared_ptr<EncodedEvent> encode_event(InstanceEvents& events);

/// A watcher capability inside this process. It receives the shared event instead of a call with a copy.
class LocalWatcher : public net::ClientHookBase, public kj::Refcounted {
 public:
  /// Returns: null if the capability is not a LocalWatcher.
  static LocalWatcher* of(capnp::Capability::Client capability);

  /// Resolves when the watcher is ready for the next event. Reads the parameters that are not lists before it
  /// returns.
  virtual kj::Promise<void> send(const std::shared_ptr<EncodedEvent>& event) = 0;
  /// The watch takes a batch only while this is true.
  virtual bool has_room() const = 0;
  /// Runs `then` in the connection's turn, while has_room() is true.
  virtual void when_room(Callback<void()> then) = 0;
  /// Null unless the watcher shares its stream with other watchers.
  virtual std::shared_ptr<node::WatchGroup> group() const { return nullptr; }

 private:
  capnp::Request<capnp::AnyPointer, capnp::AnyPointer> new_request(
      std::uint64_t interface_id, std::uint16_t method, kj::Maybe<capnp::MessageSize> size) override;
  VoidPromiseAndPipeline start_call(std::uint64_t interface_id, std::uint16_t method,
                                    kj::Own<capnp::CallContextHook>&& context) override;
  kj::Maybe<capnp::ClientHook&> getResolved() override { return nullptr; }
  kj::Maybe<kj::Promise<kj::Own<capnp::ClientHook>>> whenMoreResolved() override { return nullptr; }
  kj::Own<capnp::ClientHook> addRef() override { return kj::addRef(*this); }
  const void* getBrand() override;
  kj::Maybe<int> getFd() override { return nullptr; }
};

}  // namespace holdfast::rpc
