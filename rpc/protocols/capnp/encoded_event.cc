#include "rpc/protocols/capnp/encoded_event.h"

#include <capnp/dynamic.h>

#include "base/limits.h"
#include "rpc/protocols/capnp/conversions.h"
#include "rpc/wire_size.h"
#include "schema/api.capnp.h"
#include "schema/error.h"
#include "schema/fields.h"
#include "schema/instance.h"

namespace holdfast::rpc {

namespace {

template <typename Watcher>
std::shared_ptr<EncodedEvent> changes_event(std::size_t bytes) {
  static const auto kChanges = capnp::Schema::from<Watcher>().getMethodByName("changes");
  return std::make_shared<EncodedEvent>(kChanges, bytes);
}

void write_instance_change(const node::InstanceChange& change, schema::Registry::Change::Builder out) {
  out.setRemoved(change.instance == nullptr);
  out.setUnroutable(change.unroutable);
  out.setService(as_text(change.key.first));
  if (change.instance) return write_instance(*change.instance, out.initInstance());
  registry::Instance removed;
  removed.id = change.key.second;
  removed.mod_revision = change.revision;
  write_instance(removed, out.initInstance());
}

}  // namespace

EncodedEvent::EncodedEvent(capnp::InterfaceSchema::Method method_in, std::size_t bytes_in)
    : method(method_in),
      bytes(bytes_in),
      call(method.getContainingInterface().getProto().getId(), method.getOrdinal(),
           capnp::MessageSize{bytes / sizeof(capnp::word) + 64, 0}) {}

std::shared_ptr<EncodedEvent> encode_event(const std::shared_ptr<KeyEvents>& batch, std::size_t first) {
  KeyEvents& events = *batch;
  if (first == 0 && events.first_call) return {batch, events.first_call.get()};
  if (auto in_use = first == 0 ? nullptr : events.calls[first].lock()) return in_use;
  std::size_t last = first;
  std::size_t bytes = 0;
  for (; last < events.changes.size(); ++last) {
    const std::size_t more = wire_bytes(events.changes[last]);
    if (last != first && bytes + more > limits::kMaxReadPageBytes) break;
    bytes += more;
  }
  auto event = changes_event<schema::Config::Watcher>(bytes);
  auto params = event->call.params().initAs<schema::Config::Watcher::ChangesParams>();
  auto changes = params.initChanges(static_cast<unsigned>(last - first));
  // A change contains its previous value only if the watcher asked for it.
  for (unsigned i = 0; i < changes.size(); ++i) write_change(events.changes[first + i], changes[i]);
  if (first == 0) {
    events.first_call = std::move(event);
    return {batch, events.first_call.get()};
  }
  event->batch = batch;
  events.calls[first] = event;
  return event;
}

std::shared_ptr<EncodedEvent> encode_event(const std::shared_ptr<InstanceEvents>& batch) {
  InstanceEvents& events = *batch;
  if (events.call) return {batch, events.call.get()};
  auto event = changes_event<schema::Registry::Watcher>(events.bytes());
  auto params = event->call.params().initAs<schema::Registry::Watcher::ChangesParams>();
  auto changes = params.initChanges(static_cast<unsigned>(events.changes.size()));
  for (unsigned i = 0; i < changes.size(); ++i) write_instance_change(events.changes[i], changes[i]);
  write_texts(events.lost, params.initLost(static_cast<unsigned>(events.lost.size())));
  events.call = std::move(event);
  return {batch, events.call.get()};
}

std::shared_ptr<EncodedEvent> encode_ended(capnp::InterfaceSchema watcher, const Error& error) {
  auto event = std::make_shared<EncodedEvent>(watcher.getMethodByName("ended"), error.message.size());
  auto params = event->call.params().initAs<capnp::DynamicStruct>(event->method.getParamType());
  write_error(error, params.init("error").as<schema::Error>());
  return event;
}

}  // namespace holdfast::rpc
