#pragma once

#include <kj/async.h>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include "base/callback.h"
#include "net/alarm.h"
#include "net/event_loop.h"
#include "net/served_connection.h"
#include "net/socket.h"
#include "node/lifetime.h"
#include "rpc/protocols/http/transport/channel.h"
#include "rpc/protocols/http/transport/io_stream.h"
#include "rpc/protocols/http/transport/request_framing.h"
#include "rpc/protocols/http/transport/service.h"

namespace holdfast::rpc::http {

/// An HTTP/1.1 connection. Reads one request at a time and passes the request to a service.
///
///     kIdle -> kReadingHead -> kServing -> [kFlushing] -> kDiscardingBody -> kIdle
///
/// Every state can lead to kClosed. Thread: the loop's.
class Http1Connection final : public net::ServedConnection,
                              private Channel,
                              private IoStream::Reader,
                              private kj::TaskSet::ErrorHandler {
 public:
  /// `closed` runs once, when the connection has closed, and may destroy this object.
  Http1Connection(net::EventLoop& loop, net::Socket socket, std::unique_ptr<Service> service,
                  Callback<void()> closed);
  ~Http1Connection() noexcept override;

  std::uint64_t received() const override { return stream_.reads(); }
  bool owes_answers() const override;
  bool has_open_requests() const override { return state_ != State::kIdle || owes_answers(); }
  /// Finishes the current request with `Connection: close`, and ends streams.
  void stop() override;
  /// Responds with status 503 and closes the connection.
  bool reject_partial_requests(std::size_t bytes) override;

 private:
  enum class State : std::uint8_t {
    kIdle,
    kReadingHead,
    kServing,
    kFlushing,        ///< the client must read earlier responses before its next request is served
    kDiscardingBody,  ///< skips the part of the body that the handler did not read
    kClosed,
  };
  struct Exchange;

  void close_after_response() override;
  void keep_until_sent(kj::Own<void> token) override { stream_.keep_until_sent(kj::mv(token)); }
  IoStream* http1_stream() override { return &stream_; }
  void input_changed() override;
  void input_ended(const std::optional<Error>& why) override;
  void taskFailed(kj::Exception&& exception) override;

  void read_head();
  void serve(std::size_t head_bytes);
  void finish_request();
  void fail_request(const kj::Exception& exception);
  void discard_body();

  // The next three functions require that no handler is running. Resetting tasks_ cancels the handler.
  /// Sends an error as the response of the current exchange, and closes.
  void reject(unsigned status, std::string_view message);
  /// Like reject(), but needs neither an exchange nor a task.
  void abort(unsigned status, std::string_view message);
  /// Closes after the output is written.
  void close();
  void report_closed();

  void enter(State state);
  void set_deadline(Instant deadline);
  void set_alarm();
  void check_deadline();

  net::EventLoop& loop_;
  Callback<void()> closed_;
  const std::unique_ptr<Service> service_;
  IoStream stream_;

  State state_ = State::kReadingHead;
  bool is_grace_extended_ = false;
  HeadScanner head_scanner_;
  BodyFraming unread_body_;
  std::size_t discarded_bytes_ = 0;

  // A later deadline does not move the alarm, so a request costs no timer operation.
  net::InputDeadline deadline_{kNever};
  Instant alarm_time_ = kNever;
  net::Alarm alarm_{loop_};

  kj::Own<Exchange> exchange_;  // set in kServing
  std::optional<kj::TaskSet> tasks_{std::in_place, static_cast<kj::TaskSet::ErrorHandler&>(*this)};
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc::http
