#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "config/key_value.h"
#include "rpc/events/event_cache.h"
#include "rpc/events/paced_output.h"

namespace holdfast::rpc::etcd {

/// The field `events` of a WatchResponse, encoded once for all watchers that receive it. A revision can be as
/// large as the state, so a large field is encoded in pieces, which exist only while a stream is sending
/// them.
class WatchEvents {
 public:
  struct Format {
    void (*append)(const config::Change& change, std::string& out);
    const char* separator;
  };
  static const Format kProtobuf;

  /// The changes [first, last) of the batch. The result keeps the batch alive.
  static std::shared_ptr<WatchEvents> of(const std::shared_ptr<KeyEvents>& batch, std::size_t first,
                                         std::size_t last);
  /// The result keeps `events` alive. `format` must be static.
  static SliceGenerator encode(std::shared_ptr<WatchEvents> events, const Format& format);

  WatchEvents(std::span<const config::Change> changes, bool is_whole_batch);
  std::size_t protobuf_bytes() const { return protobuf_bytes_; }

 private:
  struct Piece {
    SharedText text;
    std::size_t end;  ///< the index of the first change of the next piece
  };
  struct CachedPiece {
    std::weak_ptr<Piece> in_use;
    std::shared_ptr<Piece> kept;  ///< if the piece is the whole batch. Owners: also the streams
  };
  std::shared_ptr<Piece> piece_at(std::size_t first, const Format& format);

  const std::span<const config::Change> changes_;
  const std::size_t protobuf_bytes_;
  const bool is_whole_batch_;
  std::map<std::pair<const Format*, std::size_t>, CachedPiece> pieces_;
};

}  // namespace holdfast::rpc::etcd
