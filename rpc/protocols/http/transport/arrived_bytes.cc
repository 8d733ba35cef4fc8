#include "rpc/protocols/http/transport/arrived_bytes.h"

#include <kj/debug.h>

#include <utility>

namespace holdfast::rpc::http {

namespace {

// An empty buffer keeps its capacity for the next bytes if the capacity is in this range. A smaller buffer is
// cheap to allocate again, and thousands of connections may be waiting.
constexpr std::size_t kMinKeptCapacity = std::size_t{4} << 10U;
constexpr std::size_t kMaxKeptCapacity = std::size_t{128} << 10U;

}  // namespace

/// One that waits. The promise may be dropped at any time.
class ArrivedBytes::Read {
 public:
  Read(kj::PromiseFulfiller<std::size_t>& fulfiller, ArrivedBytes& from, char* buffer, std::size_t least,
       std::size_t most, std::size_t done)
      : fulfiller_(fulfiller), from_(from), buffer_(buffer), least_(least), most_(most), done_(done) {
    from_.read_ = this;
  }
  ~Read() {
    if (from_.read_ == this) from_.read_ = nullptr;
  }
  KJ_DISALLOW_COPY(Read);

  void go_on() {
    done_ += from_.take(buffer_ + done_, most_ - done_);
    if (done_ < least_ && !from_.has_ended_) return;
    from_.read_ = nullptr;
    fulfiller_.fulfill(kj::mv(done_));
  }

 private:
  kj::PromiseFulfiller<std::size_t>& fulfiller_;
  ArrivedBytes& from_;
  char* buffer_;
  const std::size_t least_;
  const std::size_t most_;
  std::size_t done_;
};

void ArrivedBytes::add(std::string_view bytes) {
  bytes_.erase(0, std::exchange(taken_, 0));
  bytes_ += bytes;
  if (read_) read_->go_on();
}

void ArrivedBytes::end() {
  has_ended_ = true;
  if (read_) read_->go_on();
}

void ArrivedBytes::discard() {
  std::string().swap(bytes_);
  taken_ = 0;
}

kj::Promise<std::size_t> ArrivedBytes::read(void* buffer, std::size_t least, std::size_t most) {
  KJ_REQUIRE(read_ == nullptr, "one read at a time");
  const std::size_t done = take(static_cast<char*>(buffer), most);
  if (done >= least || has_ended_) return done;
  return kj::newAdaptedPromise<std::size_t, Read>(*this, static_cast<char*>(buffer), least, most, done);
}

std::size_t ArrivedBytes::take(char* buffer, std::size_t most) {
  const std::size_t bytes = peek().copy(buffer, most);
  skip(bytes);
  return bytes;
}

void ArrivedBytes::skip(std::size_t bytes) {
  if (bytes == 0) return;
  taken_ += bytes;
  if (taken_ == bytes_.size()) {
    bytes_.clear();
    if (bytes_.capacity() < kMinKeptCapacity || bytes_.capacity() > kMaxKeptCapacity) bytes_.shrink_to_fit();
    taken_ = 0;
  }
  taken_callback_(bytes);
}

}  // namespace holdfast::rpc::http
