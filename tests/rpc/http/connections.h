#pragma once

#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "net/byte_stream.h"
#include "net/connect.h"
#include "net/listener.h"
#include "net/served_connection.h"
#include "server/protocols.h"
#include "tests/catch.h"
#include "tests/rpc/cluster.h"

namespace holdfast::test {

/// A port of a member that speaks HTTP/1.1, or another protocol.
class HttpPort {
 public:
  HttpPort(Cluster& cluster, Member& member, net::Encryption encryption = {},
           net::Protocol spoken = net::Protocol::kHttp1)
      : protocols_(cluster.loop, *member.server, {"n1"}) {
    net::Listener::Options options;
    options.encryption = std::move(encryption);
    auto opened =
        net::Listener::open(cluster.loop, {"127.0.0.1", 0}, options, [this, spoken](net::Socket socket) {
          const int number = ++last_;
          connections[number] =
              protocols_.serve(spoken, std::move(socket), [this, number] { connections.erase(number); });
        });
    REQUIRE(opened);
    listener_ = std::move(*opened);
  }

  const Endpoint& endpoint() const { return listener_->endpoint(); }
  std::map<int, std::unique_ptr<net::ServedConnection>> connections;

 private:
  server::Protocols protocols_;
  int last_ = 0;
  std::unique_ptr<net::Listener> listener_;
};

/// What stands on the wire.
class HttpClient final : private net::ByteStream::Handler {
 public:
  struct Answer {
    unsigned status = 0;
    std::string head;  ///< with its last line's end
    std::string body;
    nlohmann::json json() const { return nlohmann::json::parse(body); }
  };

  HttpClient(Cluster& cluster, const HttpPort& port, net::Encryption encryption = {}) : cluster_(cluster) {
    const net::Connector connector(
        cluster.loop, port.endpoint(), milliseconds(5000),
        [this](Result<net::Socket> socket) {
          REQUIRE(socket);
          stream_ = std::make_unique<net::ByteStream>(std::move(*socket),
                                                      static_cast<net::ByteStream::Handler&>(*this));
        },
        std::move(encryption));
    REQUIRE(cluster.run_until([&] { return stream_ != nullptr; }));
  }
  HttpClient(const HttpClient&) = delete;

  void send(std::string_view text) {
    outgoing_ += text;
    stream_->write_soon();
  }
  /// Nothing more is sent; answers are still read.
  void end() { stream_->end(); }
  void stop_reading() { stream_->set_reading(false); }

  bool wait_for(std::string_view text) {
    return cluster_.run_until([&] { return incoming.find(text) != std::string::npos || is_over; }) &&
           incoming.find(text) != std::string::npos;
  }
  bool wait_for_end() {
    return cluster_.run_until([&] { return is_over; });
  }
  /// The next answer that has a length.
  Answer answer() {
    INFO("read so far: " << incoming.substr(0, 1000));
    REQUIRE(wait_for("\r\n\r\n"));
    Answer answer;
    answer.head = incoming.substr(0, incoming.find("\r\n\r\n") + 2);
    REQUIRE(answer.head.starts_with("HTTP/1.1 "));
    answer.status = static_cast<unsigned>(std::stoul(answer.head.substr(9, 3)));
    const std::size_t at = answer.head.find("Content-Length: ");
    const std::size_t length = at == std::string::npos ? 0 : std::stoul(answer.head.substr(at + 16));
    const std::size_t begin = answer.head.size() + 2;
    REQUIRE(cluster_.run_until([&] { return incoming.size() >= begin + length || is_over; }));
    REQUIRE(incoming.size() >= begin + length);
    answer.body = incoming.substr(begin, length);
    incoming.erase(0, begin + length);
    return answer;
  }
  Answer get(const std::string& path) {
    send("GET " + path + " HTTP/1.1\r\nHost: a\r\n\r\n");
    return answer();
  }
  Answer post(const std::string& path, const std::string& body) {
    send(post_text(path, body));
    return answer();
  }
  static std::string post_text(const std::string& path, const std::string& body) {
    return "POST " + path + " HTTP/1.1\r\nHost: a\r\nContent-Length: " + std::to_string(body.size()) +
           "\r\n\r\n" + body;
  }

  std::string incoming;
  bool is_over = false;

 private:
  void received(std::string_view bytes) override { incoming += bytes; }
  void fill(std::string& out) override { out.swap(outgoing_); }
  void ended(const std::optional<Error>&) override { is_over = true; }

  Cluster& cluster_;
  std::string outgoing_;
  std::unique_ptr<net::ByteStream> stream_;
};

}  // namespace holdfast::test
