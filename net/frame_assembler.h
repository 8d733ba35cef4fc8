#pragma once

#include <capnp/common.h>
#include <kj/array.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/result.h"

namespace holdfast::net {

/// The table that begins every frame of Cap'n Proto: how many segments follow, and how long each is.
struct FrameHeader {
  std::uint32_t segments = 0;
  std::size_t header_bytes = 0;
  std::size_t frame_bytes = 0;  ///< header and segments

  friend bool operator==(const FrameHeader&, const FrameHeader&) = default;
};

/// Judges a frame by its first bytes, before the library sees any of them: 0.9.2 writes past an empty
/// allocation when a frame begins with FF FF FF FF.
/// Returns: nullopt while `bytes` does not hold the whole header.
/// Errors: kLimitExceeded for more segments than limits::kMaxFrameSegments or more bytes than
/// `max_frame_bytes`; kInvalidArgument for a frame without a root.
Result<std::optional<FrameHeader>> read_frame_header(std::span<const std::byte> bytes,
                                                     std::size_t max_frame_bytes);

/// Cuts a stream of bytes into frames. Knows no socket. Holds a few KiB while little comes, more while much
/// does; a frame that is larger is read straight to where it stays.
class FrameAssembler {
 public:
  using Frame = kj::Array<capnp::word>;

  /// How the memory for a large frame is allocated.
  enum class Allocation {
    kAnnounced,  ///< all at once, which avoids copies
    kGradual,    ///< as the bytes arrive, so that a header alone cannot reserve much address space
  };

  explicit FrameAssembler(std::size_t max_frame_bytes, Allocation allocation = Allocation::kAnnounced);

  /// Where the next bytes go; never empty, and it stays until the next call of space(). Requires: not
  /// ready().
  std::span<std::byte> space();
  /// So many bytes were put at the start of space().
  void added(std::size_t bytes);

  /// The next whole frame, header included; nullopt until more is added. Errors: as read_frame_header, and
  /// the same again ever after.
  Result<std::optional<Frame>> next();
  /// What next() would give, where it lies, if it lies whole in the buffer; nothing if next() has to tell. It
  /// stays until the next call of space(); pass() goes on behind it.
  kj::ArrayPtr<const capnp::word> look() const;
  void pass(kj::ArrayPtr<const capnp::word> looked_at) { begin_ += looked_at.asBytes().size(); }
  /// next() would give a frame or an error.
  bool ready() const;
  /// Some of a frame was added that next() has not given out.
  bool inside_frame() const { return large_.size() > 0 || begin_ < end_; }
  /// The bytes received of a frame that is too large for the connection's own buffer.
  std::size_t large_frame_bytes() const { return large_filled_; }
  /// Of the frames that have not begun to arrive.
  void set_max_frame_bytes(std::size_t bytes) { max_frame_bytes_ = bytes; }
  /// Stops adapting the buffer to the traffic, and uses the largest size.
  void use_large_buffer();

 private:
  std::span<const std::byte> unread() const;
  void begin_large_frame();
  void grow_large_frame();

  std::size_t max_frame_bytes_;
  Allocation allocation_;
  bool is_adaptive_ = true;

  // Small frames: what was read and not yet given out is [begin_, end_).
  kj::Array<kj::byte> buffer_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t wanted_capacity_;

  // A frame of large_size_ bytes, of which large_filled_ have arrived.
  Frame large_;
  std::size_t large_size_ = 0;
  std::size_t large_filled_ = 0;
};

}  // namespace holdfast::net
