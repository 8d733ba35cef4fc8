#pragma once

#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/callback.h"
#include "base/limits.h"
#include "net/buffer_budget.h"
#include "net/byte_stream.h"
#include "net/served_connection.h"

namespace holdfast::net {

struct HttpField {
  std::string_view name;  ///< in lower case
  std::string_view value;
};

/// The fields of a request, ":method" and ":path" among them. Valid while an exchange is made.
class HttpHead {
 public:
  /// Returns: the first with that name; empty if there is none.
  std::string_view find(std::string_view name) const;
  std::vector<HttpField> fields() const;

  void clear();
  void add(std::string_view name, std::string_view value);
  std::size_t bytes() const { return text_.size(); }

  bool is_truncated = false;  ///< the fields exceeded the size limit, and some are missing

 private:
  struct Place {
    std::size_t name;
    std::size_t value;
    std::size_t end;
  };
  HttpField at(const Place& place) const;

  std::string text_;  // of all fields, one after the other
  std::vector<Place> places_;
};

class Http2Connection;

/// Where the answer to one request goes.
class Http2Stream {
 public:
  Http2Stream(Http2Connection& connection, std::int32_t number) : connection_(connection), number_(number) {}

  /// Begins the answer. `fields` begin with ":status". Without a body this is all of it.
  void answer(std::span<const HttpField> fields, bool has_body);
  /// Http2Exchange::fill() has something, after it had nothing.
  void write_soon();
  /// So many bytes of the request are not held any more.
  void release(std::size_t bytes);
  /// The client may send so many bytes more of the request, though what came is still held.
  void widen(std::size_t bytes);
  /// Says that the rest of the request may come: for a client that asked.
  void send_continue();
  /// Breaks off: what was said of the answer is not all of it.
  void reset();
  /// Sends GOAWAY: the connection accepts no new requests, and closes after the open requests.
  void drain_connection();
  std::int32_t number() const { return number_; }

 private:
  Http2Connection& connection_;
  const std::int32_t number_;
};

/// One request, as what answers it sees it. Destroyed when the answer has left, or its client has given up.
class Http2Exchange {
 public:
  Http2Exchange() = default;
  Http2Exchange(const Http2Exchange&) = delete;
  Http2Exchange& operator=(const Http2Exchange&) = delete;
  virtual ~Http2Exchange() = default;

  /// A piece of the request's body: it counts as held until it is released.
  virtual void received(std::string_view bytes) = 0;
  virtual void request_ended() = 0;
  /// The next bytes of the answer's body. `ended`: nothing comes after them. None, and not ended: later.
  virtual std::size_t fill(std::span<char> room, bool& ended) = 0;
  /// What follows the body. Valid as long as this is.
  virtual std::vector<HttpField> trailers() { return {}; }
  /// Partly received requests use too much memory. Rejects this request and releases its memory.
  virtual void refuse() {}
  /// It lasts until its client ends it: nobody waits for an answer.
  virtual bool lasts() const { return false; }
  /// The member is stopping: what lasts ends.
  virtual void stop() {}
};

class Http2Service {
 public:
  virtual std::unique_ptr<Http2Exchange> open(Http2Stream& stream, const HttpHead& head) = 0;

 protected:
  ~Http2Service() = default;
};

/// One client's connection in HTTP/2. What its requests hold in memory is bounded by the protocol's own
/// windows: a client that asks for more than it is answered waits. Of requests that are not whole yet some
/// are refused if there are too many, since they might wait for each other. Thread: the loop's.
class Http2Connection final : public ServedConnection, private ByteStream::Handler {
 public:
  /// `closed` runs once, when the connection is over; the owner destroys this later, not inside it.
  /// `for_truncated_heads` rejects the requests whose head is too large. If it is null, they get status 431
  /// without a body.
  Http2Connection(Socket socket, Http2Service& service, std::size_t max_request_bytes,
                  Callback<void()> closed, Http2Service* for_truncated_heads = nullptr);
  ~Http2Connection() override;

  std::uint64_t received() const override { return received_; }
  bool owes_answers() const override;
  bool has_open_requests() const override { return !requests_.empty() || owes_answers(); }
  void stop() override;
  /// Rejects the largest requests first. The other streams continue.
  bool reject_partial_requests(std::size_t bytes) override;

 private:
  friend Http2Stream;
  struct Callbacks;
  struct Request {
    Request(Http2Connection& connection, std::int32_t number) : stream(connection, number) {}
    Http2Stream stream;
    std::unique_ptr<Http2Exchange> exchange;
    std::size_t held = 0;      // bytes of the body
    std::size_t widened = 0;   // of these, the bytes in whose place others may come
    std::size_t overhead = 0;  // estimated memory of the stream itself, until the request is complete
    bool is_whole = false;
  };

  void received(std::string_view bytes) override;
  void fill(std::string& out) override;
  void ended(const std::optional<Error>& why) override;

  void drain();
  Request* find(std::int32_t number);
  void open(std::int32_t number);
  void take_piece(std::int32_t number, std::string_view bytes);
  void end_request(std::int32_t number);
  void close(std::int32_t number);
  void release(Request& request, std::size_t bytes);
  void grant_window();
  void reject(Request& request);
  void update_charge() { partial_charge_.set(held_ - answering_ + overhead_); }

  Http2Service& service_;
  Http2Service* const for_truncated_heads_;
  Callback<void()> closed_;
  const std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_;
  HttpHead head_;  // of the request that is arriving: they come one after the other
  std::unordered_map<std::int32_t, Request> requests_;
  std::uint64_t received_ = 0;
  std::size_t held_ = 0;       // bytes of all requests' bodies
  std::size_t answering_ = 0;  // of these, the bytes of requests that are whole
  std::size_t ungranted_ = 0;  // bytes that came, and that the client may not send again yet
  std::size_t overhead_ = 0;   // of all requests
  BufferCharge partial_charge_;
  std::int32_t last_taken_ = std::numeric_limits<std::int32_t>::max();  // request, if no more are taken
  bool is_held_back_ = false;  // nothing is read until the client takes what is to be said
  bool is_over_ = false;
  ByteStream bytes_;  // the last member: what it calls is there
};

}  // namespace holdfast::net
