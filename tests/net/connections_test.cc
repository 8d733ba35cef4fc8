#include <netinet/tcp.h>
#include <sys/resource.h>
#include <unistd.h>

#include <chrono>

#include "tests/net/loopback.h"
#include "tests/sanitized.h"
#include "tests/server/ports.h"
#include "tests/skip.h"

namespace holdfast::net::test {
namespace {

/// Counts the lines of one event.
class EventCounter final : public LogSink {
 public:
  void write(LogLevel, std::string_view event, std::initializer_list<LogField>) override {
    events.emplace_back(event);
  }
  std::vector<std::string> events;
};

TEST_CASE("port 0 takes a free port and tells which") {
  EventLoop loop;
  auto listener = Listener::open(loop, kAnyPort, {}, [](Socket) {});
  REQUIRE(listener);
  CHECK((*listener)->endpoint().host == "127.0.0.1");
  CHECK((*listener)->endpoint().port != 0);
}

TEST_CASE("a port in use is an error that names it") {
  EventLoop loop;
  auto first = Listener::open(loop, kAnyPort, {}, [](Socket) {});
  REQUIRE(first);
  const auto second = Listener::open(loop, (*first)->endpoint(), {}, [](Socket) {});
  REQUIRE(!second);
  CHECK(second.error().code == Errc::kUnavailable);
  CHECK(second.error().message ==
        "cannot listen on " + (*first)->endpoint().to_string() + ": address already in use");
}

TEST_CASE("an address of another machine is an error that names it") {
  EventLoop loop;
  const auto listener = Listener::open(loop, Endpoint{"192.0.2.1", 2379}, {}, [](Socket) {});
  REQUIRE(!listener);
  CHECK(listener.error().message == "cannot listen on 192.0.2.1:2379: cannot assign requested address");
}

TEST_CASE("a port is free again at once after a run with connections") {
  EventLoop loop;
  std::optional<Socket> accepted;
  auto listener =
      Listener::open(loop, kAnyPort, {}, [&](Socket socket) { accepted.emplace(std::move(socket)); });
  REQUIRE(listener);
  const Endpoint endpoint = (*listener)->endpoint();
  RawPeer peer(loop, endpoint);
  run_until(loop, [&] { return accepted.has_value(); });
  accepted->close();  // this side closes first: its end of the connection stays in TIME_WAIT
  listener->reset();
  peer.socket().close();
  CHECK(Listener::open(loop, endpoint, {}, [](Socket) {}));
}

TEST_CASE("connections beyond the cap are closed, and the cap counts those alive") {
  EventLoop loop;
  EventCounter log;
  Listener::Options options;
  options.max_connections = 2;
  options.logging = &log;
  std::vector<std::unique_ptr<Socket>> accepted;
  auto listener = Listener::open(loop, kAnyPort, options, [&](Socket socket) {
    accepted.push_back(std::make_unique<Socket>(std::move(socket)));
  });
  REQUIRE(listener);
  RawPeer first(loop, (*listener)->endpoint());
  RawPeer second(loop, (*listener)->endpoint());
  run_until(loop, [&] { return accepted.size() == 2; });
  CHECK((*listener)->connections() == 2);
  for (int i = 0; i < 3; ++i) {
    RawPeer third(loop, (*listener)->endpoint());
    run_until(loop, [&] {
      third.read();
      return third.at_end();
    });
  }
  CHECK(accepted.size() == 2);
  CHECK(log.events == std::vector<std::string>{"connection_refused"});  // once, not three times

  accepted.pop_back();
  RawPeer fourth(loop, (*listener)->endpoint());
  run_until(loop, [&] { return accepted.size() == 2; });
}

TEST_CASE("listeners opened with the same options share one cap") {
  EventLoop loop;
  Listener::Options options;
  options.max_connections = 1;
  std::vector<std::unique_ptr<Socket>> accepted;
  const auto take = [&](Socket socket) { accepted.push_back(std::make_unique<Socket>(std::move(socket))); };
  const auto one = Listener::open(loop, kAnyPort, options, take);
  const auto other = Listener::open(loop, kAnyPort, options, take);
  REQUIRE((one && other));
  RawPeer first(loop, (*one)->endpoint());
  run_until(loop, [&] { return accepted.size() == 1; });
  RawPeer second(loop, (*other)->endpoint());
  run_until(loop, [&] {
    second.read();
    return second.at_end();
  });
  accepted.clear();
  RawPeer third(loop, (*other)->endpoint());
  run_until(loop, [&] { return accepted.size() == 1; });
}

// Not under the sanitizers: UndefinedBehaviorSanitizer looks at an object by way of a pipe, and takes it for
// a damaged one where there are no descriptors.
TEST_CASE("a listener outlives a time without descriptors") {
  SKIP_UNLESS(!::holdfast::test::kSanitized, "the sanitizers need file descriptors");
  EventLoop loop;
  EventCounter log;
  Listener::Options options;
  options.logging = &log;
  int accepted = 0;
  auto listener = Listener::open(loop, kAnyPort, options, [&](Socket) { ++accepted; });
  REQUIRE(listener);
  asio::ip::tcp::socket waiting(loop.io());
  waiting.open(asio::ip::tcp::v4());

  // No descriptor above those that are open now.
  rlimit before{};
  REQUIRE(getrlimit(RLIMIT_NOFILE, &before) == 0);
  rlimit none = before;
  none.rlim_cur = 0;
  REQUIRE(setrlimit(RLIMIT_NOFILE, &none) == 0);
  waiting.connect(asio::ip::tcp::endpoint(asio::ip::make_address("127.0.0.1"), (*listener)->endpoint().port));
  run_until(loop, [&] { return !log.events.empty(); });
  const int while_none = accepted;
  REQUIRE(setrlimit(RLIMIT_NOFILE, &before) == 0);

  CHECK(while_none == 0);
  CHECK(log.events.front() == "accept_failed");
  run_until(loop, [&] { return accepted == 1; });
}

TEST_CASE("a listener may be destroyed by what it has accepted") {
  EventLoop loop;
  std::unique_ptr<Listener> listener;
  bool accepted = false;
  auto opened = Listener::open(loop, kAnyPort, {}, [&](Socket) {
    accepted = true;
    listener.reset();
  });
  REQUIRE(opened);
  listener = std::move(*opened);
  RawPeer peer(loop, listener->endpoint());
  run_until(loop, [&] { return accepted; });
  settle(loop);
  CHECK(listener == nullptr);
}

TEST_CASE("a refused connection says who refused it") {
  EventLoop loop;
  const ::holdfast::test::Ports refusing(1);
  const Endpoint endpoint{"127.0.0.1", refusing[0]};
  const Error error = failure_of(loop, endpoint, kSoon);
  CHECK(error.code == Errc::kUnavailable);
  CHECK(error.message == "cannot connect to " + endpoint.to_string() + ": connection refused");

  CHECK_THROWS_WITH(wait_for(loop, connect(loop, endpoint, kSoon)), Catch::Contains("connection refused"));
}

TEST_CASE("a connection that nobody answers is given up in time") {
  EventLoop loop;
  FullBacklog silent(loop);
  const Instant start = loop.now();
  const Error error = failure_of(loop, silent.endpoint(), milliseconds(30));
  CHECK(loop.now() - start >= milliseconds(30));
  CHECK(error.message == "cannot connect to " + silent.endpoint().to_string() + ": no response within 30 ms");
}

TEST_CASE("a connection attempt may be dropped while it waits") {
  EventLoop loop;
  FullBacklog silent(loop);
  bool told = false;
  {
    Connector connector(loop, silent.endpoint(), kSoon, [&told](Result<Socket>) { told = true; });
    auto promised = connect(loop, silent.endpoint(), kSoon);
    settle(loop);
  }
  settle(loop);
  CHECK(!told);
}

TEST_CASE("several probes of an idle connection are lost before it is given up") {
  EventLoop loop;
  auto listener = Listener::open(loop, kAnyPort, {}, [](Socket) {});
  REQUIRE(listener);
  asio::ip::tcp::socket raw(loop.io());
  raw.connect({asio::ip::make_address("127.0.0.1"), (*listener)->endpoint().port});
  const int descriptor = ::dup(raw.native_handle());
  const auto option = [&](int name) {
    int value = 0;
    socklen_t size = sizeof value;
    REQUIRE(::getsockopt(descriptor, IPPROTO_TCP, name, &value, &size) == 0);
    return value;
  };
  Socket socket(std::move(raw));
  // The default, and the one between members. Linux gives up at the first probe that is due after the
  // timeout.
  for (const int timeout_ms : {30'000, 4000}) {
    socket.set_stall_timeout(milliseconds(timeout_ms));
    CHECK(option(TCP_USER_TIMEOUT) == timeout_ms);
    const int second_probe_ms = 1000 * (option(TCP_KEEPIDLE) + option(TCP_KEEPINTVL));
    CHECK(second_probe_ms < timeout_ms);
  }
  // A client may read nothing for as long as it likes; one whose host is silent is still given up after 30 s.
  socket.set_stall_timeout(milliseconds(30'000));
  socket.allow_stalls();
  CHECK(option(TCP_USER_TIMEOUT) == 0);
  CHECK(option(TCP_KEEPIDLE) + option(TCP_KEEPCNT) * option(TCP_KEEPINTVL) == 30);
  ::close(descriptor);
}

}  // namespace
}  // namespace holdfast::net::test
