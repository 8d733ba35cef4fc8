#include <array>
#include <memory>
#include <optional>
#include <string>

#include "net/admission.h"
#include "net/listener.h"
#include "net/tls_stream.h"
#include "tests/authority.h"
#include "tests/net/loopback.h"

/// What a stream over TLS tells of the bytes that arrive: other programs cut them into records as they like.
namespace holdfast::net::test {
namespace {

using holdfast::test::Authority;
using holdfast::test::encryption;
using holdfast::test::kServer;

/// A connection whose handshake is done, with both ends on one loop.
struct Encrypted {
  Encrypted() {
    const TemporaryDirectory directory;
    Authority authority(directory, "clients");
    const tls::Files files = authority.files("n1", kServer);
    Listener::Options options;
    options.encryption = encryption({.files = files});
    auto opened =
        Listener::open(loop, kAnyPort, options, [this](Socket socket) { server.emplace(std::move(socket)); });
    REQUIRE(opened);
    listener = std::move(*opened);
    trust = encryption({.files = {"", "", files.authorities, ""}});
    asio::ip::tcp::socket tcp(loop.io());
    tcp.connect({asio::ip::make_address("127.0.0.1"), listener->endpoint().port});
    tcp.non_blocking(true);
    client = std::make_shared<TlsStream>(std::move(tcp), *trust.credentials, "localhost");
    int open_ends = 0;
    const auto opened_end = [&open_ends](asio::error_code error) {
      REQUIRE_FALSE(error);
      ++open_ends;
    };
    client->async_open(opened_end);
    run_until(loop, [this] { return server.has_value(); });
    server->async_open(opened_end);
    run_until(loop, [&open_ends] { return open_ends == 2; });
  }
  ~Encrypted() {
    client->cancel();
    if (server) server->close();
    settle(loop);
  }
  Encrypted(const Encrypted&) = delete;
  Encrypted& operator=(const Encrypted&) = delete;

  /// Each call makes a record of its own.
  void write(const std::string& bytes) {
    asio::error_code error;
    client->write_some({asio::buffer(bytes)}, error);
    REQUIRE_FALSE(error);
  }
  /// What the next read of the server returns; empty at the end of the stream.
  std::string read() {
    std::array<char, 100> space{};
    std::optional<std::string> heard;
    server->async_read_some(asio::buffer(space), [&](asio::error_code error, std::size_t bytes) {
      INFO(error.message());
      CHECK((!error || error == asio::error::eof));
      heard.emplace(space.data(), bytes);
    });
    run_until(loop, [&heard] { return heard.has_value(); });
    return *heard;
  }

  EventLoop loop;
  std::unique_ptr<Listener> listener;
  Encryption trust;
  std::shared_ptr<TlsStream> client;  // owners: this, and its operations in flight
  std::optional<Socket> server;
};

// Boost.Beast before 1.74 writes a request's method in a record of its own. OpenSSL looks no further than
// one.
TEST_CASE("the first bytes are seen whatever records they come in, and are read afterwards") {
  Encrypted connection;
  std::optional<std::string> seen;
  connection.server->async_peek(4, [&seen](asio::error_code error, std::string first) {
    CHECK_FALSE(error);
    seen = std::move(first);
  });
  for (const char* const record : {"G", "ET", " /health"}) {
    settle(connection.loop);
    CHECK_FALSE(seen);
    connection.write(record);
  }
  run_until(connection.loop, [&seen] { return seen.has_value(); });
  CHECK(*seen == "GET ");
  std::string heard;
  while (heard.size() < 11) heard += connection.read();
  CHECK(heard == "GET /health");
}

TEST_CASE("an urgent connection starts during a probe, also if it is the first that waits") {
  EventLoop loop;
  auto& admission = asio::use_service<Admission>(loop.io());
  admission.set_probe([](Duration) {});
  while (admission.admit_stream()) {
  }
  asio::ip::tcp::acceptor acceptor(loop.io(), {asio::ip::make_address("127.0.0.1"), 0});
  asio::ip::tcp::socket client(loop.io());
  client.connect(acceptor.local_endpoint());
  client.send(asio::buffer(std::string("GET /readyz HTTP/1.1\r\n\r\n")));
  const auto server =
      std::make_shared<TlsStream>(acceptor.accept(), Encryption(), TlsStream::Refused(), true);
  std::optional<asio::error_code> opened;
  server->async_open([&opened](asio::error_code error) { opened = error; });
  run_until(loop, [&opened] { return opened.has_value(); });
  CHECK_FALSE(*opened);
}

TEST_CASE("a client that ends its half after the request still hears the answer") {
  Encrypted connection;
  connection.write("request");
  asio::error_code error;
  SECTION("with TLS's own word") { connection.client->end(); }
  SECTION("with TCP's alone") { connection.client->tcp().shutdown(asio::socket_base::shutdown_send, error); }
  CHECK(connection.read() == "request");
  CHECK(connection.read().empty());

  connection.server->write_some(asio::buffer("answer", 6), error);
  REQUIRE_FALSE(error);
  std::array<char, 100> space{};
  std::optional<std::string> heard;
  connection.client->async_read_some(asio::buffer(space), [&](asio::error_code failure, std::size_t bytes) {
    CHECK_FALSE(failure);
    heard.emplace(space.data(), bytes);
  });
  run_until(connection.loop, [&heard] { return heard.has_value(); });
  CHECK(*heard == "answer");
}

TEST_CASE("the end of a stream that says less than is looked for is no error") {
  Encrypted connection;
  connection.write("GE");
  connection.client->end();
  std::optional<std::string> seen;
  connection.server->async_peek(4, [&seen](asio::error_code error, std::string first) {
    CHECK_FALSE(error);
    seen = std::move(first);
  });
  run_until(connection.loop, [&seen] { return seen.has_value(); });
  CHECK(*seen == "GE");
}

}  // namespace
}  // namespace holdfast::net::test
