#include "rpc/protocols/http/large_response.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "net/buffer_budget.h"
#include "rpc/protocols/http/transport/channel.h"

namespace holdfast::rpc::http {

namespace {

/// The memory that a source and its complete text are expected to take.
std::size_t expected_buffered_bytes(std::size_t source_bytes) { return 3 * source_bytes; }

/// Bodies that are buffered in turns are all in memory at the same time. When they would fill half of the
/// budget, further bodies are encoded immediately, which holds back the reads that would add more.
bool may_buffer_in_turns(const ProtocolContext& context, const LargeBody& body) {
  const BufferUse budget = context.response_budget();
  return budget.used_bytes + expected_buffered_bytes(body.source_bytes) < budget.limit_bytes / 2;
}

/// Connects a PacedOutput to an HTTP response. It must outlive the promise of send().
class LargeResponse {
 public:
  LargeResponse(Client& client, Response& response, kj::HttpHeaders headers, LargeBody body)
      : channel_(client.channel),
        timing_(kj::heap(kj::defer([&context = client.context, trace = client.trace] {
          context.slow_calls.response_sent(*trace, context.loop.now());
        }))),
        response_(response),
        headers_(kj::mv(headers)),
        body_(std::move(body)),
        text_(std::move(body_.start)),
        charge_(client.channel.accounts.responses),
        output_(client.context, client.options().share(), [this](std::string_view slice) {
          text_ += slice;
          update_charge();
          slice_ready_->fulfill();
        }) {
    if (body_.rest) output_.add_generator([this](std::string& out) { return generate(out); });
    update_charge();
  }

  kj::Promise<void> send() {
    if (body_.is_buffered) {
      if (!output_.empty()) return next_slice().then([this] { return send(); });
      body_.length = std::uint64_t{text_.size()};
    }
    stream_ = response_.send(200, "OK", headers_, body_.length);
    return write();
  }

 private:
  bool generate(std::string& out) {
    bool is_last = true;
    slice_ready_->rejectIfThrows([&] { is_last = body_.rest(out); });
    if (is_last) body_.rest = {};
    return is_last;
  }

  /// Resolves when another slice was appended to text_.
  kj::Promise<void> next_slice() {
    auto ready = kj::newPromiseAndFulfiller<void>();
    slice_ready_ = kj::mv(ready.fulfiller);
    output_.resume();
    return kj::mv(ready.promise);
  }

  kj::Promise<void> write() {
    kj::Promise<void> written = text_.empty() ? kj::READY_NOW : stream_->write(text_.data(), text_.size());
    if (output_.empty()) {
      channel_.keep_until_sent(kj::mv(timing_));
      return written;
    }
    return written.then([this] {
      text_.clear();
      return next_slice().then([this] { return write(); });
    });
  }

  void update_charge() {
    const std::size_t source = body_.rest ? body_.source_bytes : 0;
    charge_.set(body_.is_buffered ? std::max(expected_buffered_bytes(source), source + text_.capacity())
                                  : source + text_.size());
  }

  Channel& channel_;
  kj::Own<void> timing_;  // logs a slow response when it is destroyed
  Response& response_;
  const kj::HttpHeaders headers_;
  LargeBody body_;
  std::string text_;  // generated and not yet written
  net::BufferCharge charge_;
  kj::Own<kj::AsyncOutputStream> stream_;
  kj::Own<kj::PromiseFulfiller<void>> slice_ready_;
  PacedOutput output_;
};

}  // namespace

kj::Promise<void> send_large_response(Client& client, Response& response, kj::HttpHeaders headers,
                                      LargeBody body) {
  if (body.is_buffered && !may_buffer_in_turns(client.context, body)) {
    while (body.rest) {
      if (body.rest(body.start)) body.rest = {};
    }
  }
  auto sender = kj::heap<LargeResponse>(client, response, kj::mv(headers), std::move(body));
  auto sent = sender->send();
  return sent.attach(kj::mv(sender));
}

}  // namespace holdfast::rpc::http
