#include "net/frame_assembler.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits.h"

namespace holdfast::net {

namespace {

constexpr std::size_t kWord = 8;

/// Compilers turn this expression into one load, but not the equivalent loop.
std::uint32_t little_endian(std::span<const std::byte> bytes, std::size_t at) {
  const auto byte = [first = &bytes.subspan(at, 4).front()](int i) {
    return std::to_integer<std::uint32_t>(first[i]);
  };
  return byte(0) | byte(1) << 8 | byte(2) << 16 | byte(3) << 24;
}

}  // namespace

Result<std::optional<FrameHeader>> read_frame_header(std::span<const std::byte> bytes,
                                                     std::size_t max_frame_bytes) {
  if (bytes.size() < 4) {
    return std::nullopt;
  }
  // The wire holds the number less one; in 64 bits FF FF FF FF cannot wrap around to zero segments.
  const std::uint64_t segments = std::uint64_t{little_endian(bytes, 0)} + 1;
  if (segments > limits::kMaxFrameSegments) {
    if (std::memcmp(bytes.data(), "HTTP", 4) == 0) {
      return fail(Errc::kLimitExceeded,
                  "the peer sent an HTTP response; a load balancer must forward Holdfast's native protocol "
                  "in TCP mode");
    }
    return fail(Errc::kLimitExceeded,
                "a message of " + std::to_string(segments) + " segments was rejected: at most " +
                    std::to_string(limits::kMaxFrameSegments) + " segments are accepted");
  }
  const std::size_t header_bytes = (4 + 4 * segments + kWord - 1) / kWord * kWord;
  if (bytes.size() < header_bytes) {
    return std::nullopt;
  }
  std::uint64_t words = 0;
  for (std::size_t i = 0; i < segments; ++i) {
    words += little_endian(bytes, 4 + 4 * i);
  }
  const std::uint64_t frame_bytes = header_bytes + words * kWord;
  if (frame_bytes > max_frame_bytes) {
    return fail(Errc::kLimitExceeded, "a message of " + std::to_string(frame_bytes) +
                                          " bytes was rejected: at most " + std::to_string(max_frame_bytes) +
                                          " bytes are accepted");
  }
  if (little_endian(bytes, 4) == 0) {
    return fail(Errc::kInvalidArgument,
                "a malformed message was rejected: its first segment is empty, so it has no root");
  }
  return FrameHeader{static_cast<std::uint32_t>(segments), header_bytes, frame_bytes};
}

namespace {

constexpr std::size_t kSmallestBuffer = 4 * 1024;  // what an idle connection costs
constexpr std::size_t kLargestBuffer = 64 * 1024;

static_assert(kSmallestBuffer >= 1024, "the longest header and its frame's first words must fit");

}  // namespace

FrameAssembler::FrameAssembler(std::size_t max_frame_bytes, Allocation allocation)
    : max_frame_bytes_(max_frame_bytes), allocation_(allocation), wanted_capacity_(kSmallestBuffer) {}

void FrameAssembler::use_large_buffer() {
  wanted_capacity_ = kLargestBuffer;
  is_adaptive_ = false;
}

void FrameAssembler::begin_large_frame() {
  const auto header = read_frame_header(unread(), max_frame_bytes_);
  if (!header || !*header || (*header)->frame_bytes <= kSmallestBuffer) {
    return;
  }
  large_size_ = (*header)->frame_bytes;
  const bool is_gradual = allocation_ == Allocation::kGradual;
  large_ =
      kj::heapArray<capnp::word>((is_gradual ? std::min(large_size_, kLargestBuffer) : large_size_) / kWord);
  large_filled_ = end_ - begin_;
  std::memcpy(large_.begin(), buffer_.begin() + begin_, large_filled_);
  begin_ = end_ = 0;
}

void FrameAssembler::grow_large_frame() {
  Frame larger = kj::heapArray<capnp::word>(std::min(large_size_, 2 * large_filled_) / kWord);
  std::memcpy(larger.begin(), large_.begin(), large_filled_);
  large_ = std::move(larger);
}

std::span<std::byte> FrameAssembler::space() {
  if (large_.size() == 0 && begin_ < end_) {
    begin_large_frame();
  }
  if (large_.size() > 0) {
    if (large_filled_ == large_.asBytes().size()) grow_large_frame();
    auto bytes = large_.asBytes();
    return std::as_writable_bytes(std::span(bytes.begin(), bytes.size())).subspan(large_filled_);
  }
  if (begin_ == end_) {
    begin_ = end_ = 0;
    if (buffer_.size() != wanted_capacity_) {
      buffer_ = kj::heapArray<kj::byte>(wanted_capacity_);
    }
  } else if (begin_ > 0 && end_ == buffer_.size()) {
    // Under load, a read rarely ends with a frame, so the buffer must also grow here.
    kj::Array<kj::byte> old;
    const kj::byte* const rest = buffer_.begin() + begin_;
    if (wanted_capacity_ > buffer_.size())
      old = std::exchange(buffer_, kj::heapArray<kj::byte>(wanted_capacity_));
    std::memmove(buffer_.begin(), rest, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
  }
  INVARIANT(end_ < buffer_.size(), "a frame that does not fit the buffer has one of its own");
  return std::as_writable_bytes(std::span(buffer_.begin(), buffer_.size())).subspan(end_);
}

void FrameAssembler::added(std::size_t bytes) {
  if (large_.size() > 0) {
    large_filled_ += bytes;
    return;
  }
  const bool filled = end_ + bytes == buffer_.size();
  end_ += bytes;
  if (!is_adaptive_) return;
  if (filled) {
    wanted_capacity_ = std::min(buffer_.size() * 2, kLargestBuffer);
  } else if (bytes < buffer_.size() / 4) {
    wanted_capacity_ = std::max(buffer_.size() / 2, kSmallestBuffer);
  }
}

std::span<const std::byte> FrameAssembler::unread() const {
  return std::as_bytes(std::span(buffer_.begin(), buffer_.size())).subspan(begin_, end_ - begin_);
}

bool FrameAssembler::ready() const {
  if (large_.size() > 0) {
    return large_filled_ == large_size_;
  }
  const auto header = read_frame_header(unread(), max_frame_bytes_);
  return !header || (*header && (*header)->frame_bytes <= end_ - begin_);
}

kj::ArrayPtr<const capnp::word> FrameAssembler::look() const {
  if (large_.size() > 0) {
    return nullptr;
  }
  const auto header = read_frame_header(unread(), max_frame_bytes_);
  if (!header || !*header || (*header)->frame_bytes > end_ - begin_) {
    return nullptr;
  }
  // Frames are whole words, and so is what lies before one in the buffer.
  return kj::arrayPtr(reinterpret_cast<const capnp::word*>(buffer_.begin() + begin_),
                      (*header)->frame_bytes / sizeof(capnp::word));
}

Result<std::optional<FrameAssembler::Frame>> FrameAssembler::next() {
  if (large_.size() > 0) {
    if (large_filled_ < large_size_) {
      return std::nullopt;
    }
    large_filled_ = 0;
    return std::move(large_);
  }
  const auto header = read_frame_header(unread(), max_frame_bytes_);
  if (!header) {
    return fail(header.error());
  }
  if (!*header || (*header)->frame_bytes > end_ - begin_) {
    return std::nullopt;
  }
  auto frame = kj::heapArray<capnp::word>((*header)->frame_bytes / sizeof(capnp::word));
  std::memcpy(frame.begin(), buffer_.begin() + begin_, (*header)->frame_bytes);
  begin_ += (*header)->frame_bytes;
  return frame;
}

}  // namespace holdfast::net
