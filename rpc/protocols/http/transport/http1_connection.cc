#include "rpc/protocols/http/transport/http1_connection.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include "net/http_date.h"
#include "rpc/protocols/http/transport/http1_request.h"
#include "rpc/protocols/http/transport/http1_response.h"

namespace holdfast::rpc::http {
namespace {

// Most clients close an idle connection after a minute or two. A longer limit here prevents the server from
// closing a connection while a request is on its way.
constexpr std::chrono::minutes kIdleTime{10};
constexpr std::chrono::seconds kHeadTime{15};
// Beyond these limits, closing the connection is cheaper than skipping a body.
constexpr std::chrono::seconds kDiscardTime{1};
constexpr std::size_t kMaxDiscardedBytes = std::size_t{64} << 10U;
// How long a request can continue after the client has closed its sending side.
constexpr milliseconds kPollGrace{1000};
constexpr milliseconds kRequestGrace{kTimeAfterClose / kj::MILLISECONDS};

}  // namespace

struct Http1Connection::Exchange {
  Exchange(IoStream& stream, std::size_t head_bytes, kj::Timer& timer, const Service& service)
      : request(stream, head_bytes, timer), response(stream, request, service) {}

  Http1Request request;
  Http1Response response;
};

Http1Connection::Http1Connection(net::EventLoop& loop, net::Socket socket, std::unique_ptr<Service> service,
                                 Callback<void()> closed)
    : Channel(loop.timer(), socket.accounts()),
      loop_(loop),
      closed_(std::move(closed)),
      service_(std::move(service)),
      stream_(std::move(socket), *this) {
  enter(State::kReadingHead);
}

Http1Connection::~Http1Connection() noexcept = default;

// --- Requests

void Http1Connection::input_changed() {
  if (state_ == State::kServing) return exchange_->request.input_changed();
  if (state_ == State::kDiscardingBody) discard_body();
  if (state_ == State::kIdle || state_ == State::kReadingHead) read_head();
}

void Http1Connection::read_head() {
  // Some clients send an empty line after a body. Ref: RFC 9112, 2.2
  stream_.consume(std::min(stream_.input().size(), stream_.input().find_first_not_of("\r\n")));
  stream_.release_request();
  const std::string_view input = stream_.input().substr(0, kMaxHeadBytes);
  if (const std::size_t head_bytes = head_scanner_.scan(input)) return serve(head_bytes);
  if (input.size() == kMaxHeadBytes) return abort(kLargeHeaders, kHeadersTooLarge);
  if (stream_.has_input_ended()) return close();
  if (input.empty()) return stream_.free_input();
  if (state_ == State::kIdle) enter(State::kReadingHead);
  stream_.read_more();
}

void Http1Connection::serve(std::size_t head_bytes) {
  exchange_ = kj::heap<Exchange>(stream_, head_bytes, timer, *service_);
  enter(State::kServing);
  Http1Request& request = exchange_->request;
  if (const auto rejection = request.parse(*service_)) return reject(rejection->status, rejection->message);
  auto served = kj::evalNow([&] { return service_->serve(*this, request, exchange_->response); });
  tasks_->add(served.then([this] { finish_request(); },
                          [this](const kj::Exception& exception) { fail_request(exception); }));
}

void Http1Connection::finish_request() {
  if (!exchange_->response.has_started()) return reject(500, "the request produced no response");
  if (!exchange_->response.finish()) return close();
  unread_body_ = exchange_->request.framing();
  discarded_bytes_ = 0;
  exchange_ = nullptr;
  is_polling = false;
  stream_.release_request();
  enter(State::kFlushing);
  const auto resume = [this] {
    if (state_ == State::kClosed) return;
    enter(unread_body_.is_complete() ? State::kIdle : State::kDiscardingBody);
    input_changed();
  };
  stream_.has_room() ? resume() : tasks_->add(stream_.when_room().then(kj::cp(resume)));
}

void Http1Connection::fail_request(const kj::Exception& exception) {
  if (exchange_->response.has_started() || exception.getType() == kj::Exception::Type::DISCONNECTED)
    return close();
  const Http1Request& request = exchange_->request;
  reject(request.framing().is_malformed() ? 400 : request.failure_status(exception),
         exception.getDescription().cStr());
}

void Http1Connection::discard_body() {
  std::string_view input = stream_.input();
  while (const std::size_t bytes = unread_body_.take(input, input.size()).size()) discarded_bytes_ += bytes;
  stream_.consume(stream_.input().size() - input.size());
  if (unread_body_.is_complete()) return enter(State::kIdle);
  if (unread_body_.is_malformed() || discarded_bytes_ > kMaxDiscardedBytes || stream_.has_input_ended())
    close();
}

// --- Closing

bool Http1Connection::owes_answers() const {
  return (state_ == State::kServing && !exchange_->response.is_streaming()) || stream_.unsent() > 0;
}

void Http1Connection::close_after_response() { exchange_->response.close_connection(); }

void Http1Connection::stop() {
  notify_stopping();
  state_ == State::kServing ? close_after_response() : close();
}

bool Http1Connection::reject_partial_requests(std::size_t /*bytes*/) {
  if (state_ != State::kServing || !exchange_->request.is_reading_body() || exchange_->response.has_started())
    return false;
  tasks_.reset();
  abort(503, kTooManyPartialRequests);
  return true;
}

void Http1Connection::input_ended(const std::optional<Error>& why) {
  notify_closing();
  if (!why) {
    if (state_ == State::kServing) enter(State::kServing);  // starts the grace period
    return input_changed();
  }
  tasks_.reset();
  if (stream_.was_refused()) return abort(400, "this port requires TLS; use https://");
  close();
  report_closed();
}

void Http1Connection::taskFailed(kj::Exception&& /*exception*/) { report_closed(); }

void Http1Connection::reject(unsigned status, std::string_view message) {
  close_after_response();
  ErrorResponse error = service_->error_response(exchange_->request.target(), status, message);
  tasks_->add(send_answer(exchange_->response, error.headers, status, std::move(error.body)).then([this] {
    close();
  }));
}

void Http1Connection::abort(unsigned status, std::string_view message) {
  const std::string_view target = exchange_ ? exchange_->request.target() : request_target(stream_.input());
  const std::string body = service_->error_response(target, status, message).body;
  stream_.write_now({"HTTP/1.1 ", std::to_string(status), " ", reason_phrase(status).cStr(),
                     "\r\nDate: ", net::http_date(),
                     "\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: ",
                     std::to_string(body.size()), "\r\n\r\n", body});
  close();
}

void Http1Connection::close() {
  if (state_ == State::kClosed) return;
  enter(State::kClosed);
  exchange_ = nullptr;
  // A client that leaks connections does not close a rejected connection either.
  if (service_->is_short_of_connections()) stream_.hurry_close();
  stream_.finish([this] { report_closed(); });
}

/// The callback may destroy the connection, so it must not run inside a task or a call from the stream.
void Http1Connection::report_closed() {
  loop_.post(lifetime_.guard([this] {
    if (closed_) std::exchange(closed_, {})();
  }));
}

// --- Time limits

void Http1Connection::enter(State state) {
  state_ = state;
  is_grace_extended_ = false;
  switch (state) {
    case State::kIdle:
      return set_deadline(loop_.recent() + kIdleTime);
    case State::kReadingHead:
      return set_deadline(loop_.recent() + kHeadTime);
    case State::kServing:
      return set_deadline(stream_.has_input_ended() ? loop_.now() + kPollGrace : kNever);
    case State::kDiscardingBody:
      return set_deadline(loop_.now() + kDiscardTime);
    case State::kFlushing:
    case State::kClosed:
      return set_deadline(kNever);
  }
}

void Http1Connection::set_deadline(Instant deadline) {
  deadline_ = net::InputDeadline(deadline);
  set_alarm();
}

void Http1Connection::set_alarm() {
  if (deadline_.due() >= alarm_time_) return;
  alarm_time_ = deadline_.due();
  alarm_.set(alarm_time_, [this] { check_deadline(); });
}

void Http1Connection::check_deadline() {
  alarm_time_ = kNever;
  if (loop_.now() < deadline_.due()) return set_alarm();
  if (state_ != State::kServing && deadline_.extend(loop_.now())) return set_alarm();
  if (state_ == State::kServing && !is_polling && !std::exchange(is_grace_extended_, true)) {
    return set_deadline(loop_.now() + (kRequestGrace - kPollGrace));
  }
  tasks_.reset();
  close();
}

}  // namespace holdfast::rpc::http
