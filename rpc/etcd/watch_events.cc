#include "rpc/etcd/watch_events.h"

#include <string>
#include <string_view>

#include "rpc/etcd/api/watch.pb.h"
#include "rpc/etcd/key_encoding.h"

namespace holdfast::rpc::etcd {
namespace {

constexpr std::string_view kTypeDelete = "\x08\x01";  // field 1 of mvccpb.Event; PUT is the default

std::size_t event_content_bytes(const config::Change& change) {
  return (change.is_put() ? 0 : kTypeDelete.size()) + key_field_bytes(change, false) +
         (change.before ? key_field_bytes(change.before, false) : 0);
}

std::size_t events_bytes(std::span<const config::Change> changes) {
  std::size_t bytes = 0;
  for (const config::Change& change : changes) bytes += field_bytes(event_content_bytes(change));
  return bytes;
}

void append_event(const config::Change& change, std::string& out) {
  append_field_head(::etcdserverpb::WatchResponse::kEventsFieldNumber, event_content_bytes(change), out);
  if (!change.is_put()) out += kTypeDelete;
  append_key_field(::mvccpb::Event::kKvFieldNumber, change, false, out);
  if (change.before) append_key_field(::mvccpb::Event::kPrevKvFieldNumber, change.before, false, out);
}

}  // namespace

std::shared_ptr<WatchEvents> WatchEvents::of(const std::shared_ptr<KeyEvents>& batch, std::size_t first,
                                             std::size_t last) {
  std::shared_ptr<WatchEvents>& events = batch->etcd_messages[{first, last}];
  if (!events) events = std::make_shared<WatchEvents>(std::span(batch->changes).subspan(first, last - first));
  return {batch, events.get()};
}

WatchEvents::WatchEvents(std::span<const config::Change> changes_in)
    : changes(changes_in),
      protobuf_bytes(events_bytes(changes)),
      protobuf([left = changes](std::string& out, std::size_t bytes) mutable {
        for (; !left.empty() && out.size() < bytes; left = left.subspan(1)) append_event(left.front(), out);
        return left.empty();
      }) {}

}  // namespace holdfast::rpc::etcd
