#include "net/resolve.h"

#include <atomic>
#include <future>

#include "tests/net/loopback.h"
#include "tests/server/ports.h"

namespace holdfast::net::test {
namespace {

const asio::ip::address kHere = asio::ip::make_address("127.0.0.1");
// No other test uses this address, so any port is free on it.
const asio::ip::address kElsewhere = asio::ip::make_address("127.0.200.2");

/// In place of the system's lookup; nothing is asked outside of this process.
void resolve_by(EventLoop& loop, Resolver::Lookup lookup) {
  asio::use_service<Resolver>(loop.io()).set_lookup(std::move(lookup));
}

std::unique_ptr<Listener> listen(EventLoop& loop) {
  auto listener = Listener::open(loop, kAnyPort, {}, [](Socket) {});
  REQUIRE(listener);
  return std::move(*listener);
}

/// The address that was reached.
std::string reach(EventLoop& loop, const std::string& host, std::uint16_t port) {
  return wait_for(loop, connect(loop, Endpoint{host, port}, kSoon))->remote().host;
}

/// A name server that says nothing until it is told to.
class SilentNames {
 public:
  ~SilentNames() { speak(); }
  void speak() {
    if (!spoken_) said_.set_value();
    spoken_ = true;
  }
  Resolver::Lookup lookup() {
    return [heard = heard_](const std::string& host) -> Result<Addresses> {
      if (host.starts_with("silent")) heard.wait();
      return Addresses{kHere};
    };
  }

 private:
  std::promise<void> said_;
  std::shared_future<void> heard_ = said_.get_future().share();
  bool spoken_ = false;
};

TEST_CASE("a name that is not resolved holds up no other name, nor the loop") {
  EventLoop loop;
  const auto listener = listen(loop);
  const std::uint16_t port = listener->endpoint().port;
  SilentNames names;
  resolve_by(loop, names.lookup());
  bool reached = false;
  Connector silent(loop, Endpoint{"silent", port}, kSoon,
                   [&](Result<Socket> socket) { reached = socket.has_value(); });
  for (const char* host : {"one", "two", "localhost", "127.0.0.1"})
    CHECK(reach(loop, host, port) == "127.0.0.1");
  CHECK(!reached);
  const Error late = failure_of(loop, Endpoint{"silent", port}, milliseconds(30));
  CHECK(late.message ==
        "cannot connect to silent:" + std::to_string(port) + ": its name was not resolved within 30 ms");

  // Its own attempt goes on where it was.
  names.speak();
  run_until(loop, [&] { return reached; });
}

TEST_CASE("the end of a loop waits for no name server") {
  SilentNames names;
  std::promise<void> asked;
  {
    EventLoop loop;
    resolve_by(loop, [&asked, lookup = names.lookup()](const std::string& host) {
      asked.set_value();
      return lookup(host);
    });
    Connector silent(loop, Endpoint{"silent", 1}, kSoon, [](Result<Socket>) {});
    asked.get_future().wait();
  }
  names.speak();
}

TEST_CASE("a name is looked up once for all who wait for it, and again for those who ask later") {
  EventLoop loop;
  const auto listener = listen(loop);
  const std::uint16_t port = listener->endpoint().port;
  SilentNames names;
  std::atomic<int> lookups = 0;
  resolve_by(loop, [&lookups, lookup = names.lookup()](const std::string& host) {
    ++lookups;
    return lookup(host);
  });
  auto first = connect(loop, Endpoint{"silent", port}, kSoon);
  auto second = connect(loop, Endpoint{"silent", port}, kSoon);
  settle(loop);
  names.speak();
  wait_for(loop, kj::mv(first));
  wait_for(loop, kj::mv(second));
  CHECK(lookups == 1);
  reach(loop, "silent", port);
  CHECK(lookups == 2);
}

TEST_CASE("more names than there are threads for are all resolved") {
  EventLoop loop;
  Resolver& resolver = asio::use_service<Resolver>(loop.io());
  std::atomic<int> at_once = 0, most = 0;
  resolve_by(loop, [&](const std::string&) -> Result<Addresses> {
    const int now = ++at_once;
    for (int before = most; before < now && !most.compare_exchange_weak(before, now);) {
    }
    std::this_thread::yield();
    --at_once;
    return Addresses{kHere};
  });
  int resolved = 0;
  for (int i = 0; i < 100; ++i) {
    resolver.resolve("host" + std::to_string(i),
                     [&](const Result<Addresses>& found) { resolved += found.has_value(); });
  }
  run_until(loop, [&] { return resolved == 100; });
  CHECK(most <= 16);
}

TEST_CASE("numeric addresses and localhost are known without a lookup") {
  for (const char* host : {"127.0.0.1", "127.1", "localhost", "LocalHost", "localhost."}) {
    INFO(host);
    REQUIRE_FALSE(known_addresses(host).empty());
    CHECK(known_addresses(host).front() == kHere);
  }
  CHECK(known_addresses("::1").front() == asio::ip::make_address("::1"));
  for (const char* host : {"n1", "n1.example", "localhost.example", "1.2.3.4.5", ""}) {
    INFO(host);
    CHECK(known_addresses(host).empty());
  }
}

TEST_CASE("an address on loopback is reached from its own machine only") {
  for (const char* host : {"127.0.0.1", "127.0.1.1", "localhost", "::1"}) {
    INFO(host);
    CHECK(is_loopback({host, 1}));
  }
  for (const char* host : {"10.0.0.5", "0.0.0.0", "::", "fd00::1", "::ffff:10.0.0.5", "n1", "127.example"}) {
    INFO(host);
    CHECK_FALSE(is_loopback({host, 1}));
  }
}

TEST_CASE("a name without an address is an error that says why") {
  EventLoop loop;
  resolve_by(loop, [](const std::string&) -> Result<Addresses> {
    return fail(Errc::kUnavailable, "nobody knows it");
  });
  CHECK(failure_of(loop, Endpoint{"n1", 2379}, kSoon).message ==
        "cannot connect to n1:2379: nobody knows it");
}

TEST_CASE("an address that is silent or refuses does not keep a name's other addresses from being tried") {
  EventLoop loop;
  const auto listener = listen(loop);
  const std::uint16_t port = listener->endpoint().port;
  resolve_by(loop, [](const std::string&) -> Result<Addresses> { return Addresses{kElsewhere, kHere}; });
  SECTION("it refuses") { CHECK(reach(loop, "n1", port) == "127.0.0.1"); }
  SECTION("it is silent") {
    const FullBacklog silent(loop, Endpoint{"127.0.200.2", port});
    const Instant start = loop.now();
    CHECK(reach(loop, "n1", port) == "127.0.0.1");
    CHECK(loop.now() - start < kSoon / 2);
  }
  SECTION("each has its turn, however short the timeout") {
    const FullBacklog silent(loop, Endpoint{"127.0.200.2", port});
    // The working address has its turn after 0.2 s. The usual 250 ms per address would exceed the timeout.
    resolve_by(loop, [](const std::string&) -> Result<Addresses> {
      Addresses addresses(500, kElsewhere);
      addresses[21] = kHere;
      return addresses;
    });
    auto stream = wait_for(loop, connect(loop, Endpoint{"n1", port}, milliseconds(5000)));
    CHECK(stream->remote().host == "127.0.0.1");
  }
}

TEST_CASE("if no address of a name can be reached, the error says what the first one answered") {
  EventLoop loop;
  const ::holdfast::test::Ports refusing(1);
  const std::uint16_t port = refusing[0];
  resolve_by(loop, [](const std::string&) -> Result<Addresses> { return Addresses{kHere, kElsewhere}; });
  CHECK(failure_of(loop, Endpoint{"n1", port}, kSoon).message ==
        "cannot connect to n1:" + std::to_string(port) + ": connection refused");
}

}  // namespace
}  // namespace holdfast::net::test
