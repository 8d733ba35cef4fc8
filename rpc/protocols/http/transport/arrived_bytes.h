#pragma once

#include <kj/async.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "base/callback.h"

namespace holdfast::rpc::http {

/// What has arrived of a stream, until KJ's services read it. It outlives the promises that it gives.
class ArrivedBytes {
 public:
  /// `taken`: so many bytes do not wait any more. Must not destroy this.
  explicit ArrivedBytes(Callback<void(std::size_t)> taken) : taken_callback_(std::move(taken)) {}
  KJ_DISALLOW_COPY(ArrivedBytes);

  void add(std::string_view bytes);
  /// Nothing more arrives.
  void end();
  /// Frees the bytes that have not been read. The `taken` callback is not called.
  void discard();
  bool has_ended() const { return has_ended_; }
  std::size_t size() const { return bytes_.size() - taken_; }

  /// The unread bytes. Valid until the next change.
  std::string_view peek() const { return std::string_view(bytes_).substr(taken_); }
  /// Requires: `bytes` is at most size().
  void skip(std::size_t bytes);
  /// As kj::AsyncInputStream::tryRead().
  kj::Promise<std::size_t> read(void* buffer, std::size_t least, std::size_t most);

 private:
  class Read;

  /// Returns: how much.
  std::size_t take(char* buffer, std::size_t most);

  Callback<void(std::size_t)> taken_callback_;
  std::string bytes_;
  std::size_t taken_ = 0;  // of bytes_
  bool has_ended_ = false;
  Read* read_ = nullptr;  // that waits
};

}  // namespace holdfast::rpc::http
