#include "rpc/protocols/etcd/watch_events.h"

#include <string>
#include <string_view>

#include "rpc/protocols/etcd/api/watch.pb.h"
#include "rpc/protocols/etcd/key_encoding.h"

namespace holdfast::rpc::etcd {
namespace {

constexpr std::string_view kTypeDelete = "\x08\x01";  // field 1 of mvccpb.Event; PUT is the default
constexpr std::size_t kEventPieceBytes = limits::kMiB;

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

const WatchEvents::Format WatchEvents::kProtobuf{append_event, ""};

std::shared_ptr<WatchEvents> WatchEvents::of(const std::shared_ptr<KeyEvents>& batch, std::size_t first,
                                             std::size_t last) {
  std::shared_ptr<WatchEvents>& events = batch->etcd_messages[{first, last}];
  if (!events) {
    events = std::make_shared<WatchEvents>(std::span(batch->changes).subspan(first, last - first),
                                           last - first == batch->changes.size());
  }
  return {batch, events.get()};
}

WatchEvents::WatchEvents(std::span<const config::Change> changes, bool is_whole_batch)
    : changes_(changes), protobuf_bytes_(events_bytes(changes)), is_whole_batch_(is_whole_batch) {}

SliceGenerator WatchEvents::encode(std::shared_ptr<WatchEvents> events, const Format& format) {
  std::shared_ptr<Piece> piece = events->piece_at(0, format);
  return [events = std::move(events), piece = std::move(piece), &format,
          slice = std::size_t{0}](std::string& out) mutable {
    do {
      if (!piece->text.append_slice(slice++, out)) continue;
      if (piece->end == events->changes_.size()) return true;
      piece = events->piece_at(piece->end, format);
      slice = 0;
    } while (out.size() < kOutputSliceBytes);
    return false;
  };
}

std::shared_ptr<WatchEvents::Piece> WatchEvents::piece_at(std::size_t first, const Format& format) {
  CachedPiece& cached = pieces_[{&format, first}];
  if (std::shared_ptr<Piece> piece = cached.in_use.lock()) return piece;
  std::size_t end = first;
  for (std::size_t bytes = 0; end < changes_.size() && bytes < kEventPieceBytes; ++end)
    bytes += event_content_bytes(changes_[end]);
  SharedText text(
      [changes = changes_, &format, next = first, end](std::string& out, std::size_t bytes) mutable {
        for (; next < end && out.size() < bytes; ++next) {
          if (next > 0) out += format.separator;
          format.append(changes[next], out);
        }
        return next == end;
      });
  auto piece = std::make_shared<Piece>(Piece{std::move(text), end});
  cached = {piece, is_whole_batch_ && end - first == changes_.size() ? piece : nullptr};
  return piece;
}

}  // namespace holdfast::rpc::etcd
