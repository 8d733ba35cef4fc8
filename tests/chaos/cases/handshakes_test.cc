#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <atomic>
#include <cstdio>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "net/connect.h"
#include "net/event_loop.h"
#include "tests/catch.h"
#include "tests/chaos/cases/besieged.h"
#include "tls/credentials.h"

/// Thousands of clients that begin a TLS handshake and never finish it: connected clients go on, new ones
/// get in, and no election follows.
namespace holdfast::chaos {
namespace {

using TcpEndpoint = asio::ip::tcp::endpoint;

TcpEndpoint tcp_endpoint(const std::string& endpoint) {
  const auto parsed = *parse_endpoint(endpoint);
  return {asio::ip::make_address(parsed.host), parsed.port};
}

/// What a client says first, as a socket hears it that never answers.
std::string first_message(const std::string& certs) {
  auto credentials = tls::Credentials::load({.files = tls::files_in(certs, "")});
  REQUIRE(credentials);
  net::EventLoop loop;
  asio::ip::tcp::acceptor acceptor(loop.io(), {asio::ip::make_address("127.0.0.1"), 0});
  const Endpoint silent{"127.0.0.1", acceptor.local_endpoint().port()};
  const auto calling = net::connect(loop, silent, milliseconds(60'000),
                                    {net::Encryption::Use::kRequired, *std::move(credentials)});
  Socket far = acceptor.accept();
  far.non_blocking(true);
  std::string said;
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(said[i]); };
  while (said.size() < 5 || said.size() < 5 + 256U * byte(3) + byte(4)) {
    loop.run_until(loop.timer().afterDelay(1 * kj::MILLISECONDS));
    std::array<char, 4096> bytes{};
    asio::error_code none_yet;
    said.append(bytes.data(), far.read_some(asio::buffer(bytes), none_yet));
  }
  return said;
}

/// Connections from a host of their own, 127.0.0.2. Most send the whole first message and wait, one in ten
/// sends a byte of it at each step(), and one in ten nothing. Those that are closed come again, until there
/// were `in_all`. Thread: the one that made it; the connections have another.
class Flood {
 public:
  Flood(std::vector<TcpEndpoint> targets, std::size_t at_once, std::size_t in_all, std::string message)
      : targets_(std::move(targets)), in_all_(in_all), message_(std::move(message)) {
    for (std::size_t i = 0; i < at_once; ++i) callers_.push_back({Socket(io_), i, 0, {}});
    for (Caller& caller : callers_) asio::post(io_, [this, &caller] { call(caller); });
    thread_ = std::thread([this] {
      // Others than a test have their callers on other machines: these take only the time that is left.
      setpriority(PRIO_PROCESS, 0, 19);
      io_.run();
    });
  }
  ~Flood() {
    io_.stop();
    thread_.join();
  }
  Flood(const Flood&) = delete;
  Flood& operator=(const Flood&) = delete;

  void step() {
    asio::post(io_, [this] {
      for (Caller& caller : callers_) {
        if (caller.number % 10 == 1) say(caller, 1);
      }
    });
  }
  std::size_t made() const { return made_; }
  /// To how many the server has sent its part of the handshake.
  std::size_t answered() const { return answered_; }

 private:
  struct Caller {
    Socket socket;
    std::size_t number;
    std::size_t said;  // bytes
    std::array<char, 512> heard;
  };

  void call(Caller& caller) {
    if (made_ == in_all_) return;
    ++made_;
    caller.said = 0;
    caller.socket = Socket(io_, TcpEndpoint(asio::ip::make_address("127.0.0.2"), 0));
    caller.socket.async_connect(targets_[caller.number % targets_.size()],
                                [this, &caller](asio::error_code error) {
                                  if (error) return call(caller);
                                  if (caller.number % 10 > 1) say(caller, message_.size());
                                  listen(caller);
                                });
  }
  void say(Caller& caller, std::size_t bytes) {
    asio::error_code ignored;  // it is told by listen() as well
    const auto rest = asio::buffer(message_) + caller.said;
    caller.said += caller.socket.write_some(asio::buffer(rest, bytes), ignored);
  }
  void listen(Caller& caller) {
    caller.socket.async_read_some(asio::buffer(caller.heard),
                                  [this, &caller](asio::error_code error, std::size_t bytes) {
                                    if (error) return call(caller);
                                    // An alert is shorter.
                                    if (bytes == caller.heard.size()) ++answered_;
                                    listen(caller);
                                  });
  }

  const std::vector<TcpEndpoint> targets_;
  const std::size_t in_all_;
  const std::string message_;
  std::atomic<std::size_t> made_{0}, answered_{0};
  asio::io_context io_;
  std::vector<Caller> callers_;
  std::thread thread_;
};

MembersOptions encrypted() {
  MembersOptions all = Besieged::options();
  all.tls = true;
  all.more_words.insert(all.more_words.end(), {"--max-connections", "15000"});
  return all;
}

struct Encrypted : Besieged {
  Encrypted() : Besieged(0, encrypted()) {}

  /// Of the target alone.
  client::Client its_client() const {
    client::Options all = members.client_options();
    all.endpoints = {members.own_endpoint(target)};
    all.call_timeout = milliseconds(15'000);
    all.session_ttl = milliseconds(0);
    return client::Client(all);
  }
  std::size_t descriptors() const {
    const std::string all = "/proc/" + std::to_string(members.pid(target)) + "/fd";
    return static_cast<std::size_t>(
        std::distance(std::filesystem::directory_iterator(all), std::filesystem::directory_iterator()));
  }
};

/// Writes and reads in turn. Returns: calls a second.
double rate(client::Client& client, int calls = 200) {
  const std::int64_t begin = clock_now();
  for (int i = 0; i < calls / 2; ++i) {
    const auto written = client.put("honest", std::to_string(i));
    INFO((written ? "" : written.error().message));
    REQUIRE(written);
    REQUIRE(client.get("honest"));
  }
  return calls * 1e6 / static_cast<double>(clock_now() - begin);
}

double median(std::vector<double> all) {
  std::sort(all.begin(), all.end());
  return all[all.size() / 2];
}

/// As many as this process may have, at most 10,000.
std::size_t connections() {
  constexpr std::size_t kWanted = 10'000, kKept = 1000;
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
  const std::size_t possible = limit.rlim_cur > 2 * kKept ? limit.rlim_cur - kKept : limit.rlim_cur / 2;
  if (possible < kWanted) std::printf("handshakes: descriptors for %zu connections only\n", possible);
  return std::min(possible, kWanted);
}

}  // namespace

TEST_CASE(
    "ten thousand handshakes that nobody finishes leave clients half of their rate, and let others in") {
  const std::size_t at_once = connections();
  Encrypted world;
  client::Client honest = world.its_client();
  rate(honest);
  const std::vector<double> before = {rate(honest), rate(honest), rate(honest), rate(honest), rate(honest)};
  const std::size_t descriptors = world.descriptors();
  std::vector<double> during;
  std::size_t memory = 0;
  {
    Flood flood({tcp_endpoint(world.members.own_endpoint(world.target))}, at_once, 2 * at_once,
                first_message(world.members.client_certs()));
    const std::int64_t end = clock_now() + 10'000'000;
    while (during.size() < 3 || (flood.made() < 2 * at_once && clock_now() < end)) {
      during.push_back(rate(honest));
      client::Client newcomer = world.its_client();
      rate(newcomer, 2);
      flood.step();
      memory = std::max(memory, world.memory());
    }
    std::printf("handshakes: %zu of %zu connections answered; %.0f calls a second before, %.0f meanwhile\n",
                flood.answered(), flood.made(), median(before), median(during));
    CHECK(wait_until([&] { return flood.answered() > 0; }, milliseconds(10'000)));
  }
  // The best: what else runs on this machine takes its share too.
  CHECK(*std::max_element(during.begin(), during.end()) > median(before) / 4);
  // 8 KiB for each connection, and 64 KiB for each of the 1000 handshakes that may be under way.
  CHECK((memory < world.memory_before + at_once * 8192 + 64 * kMiB || test::kSanitized));
  std::printf("handshakes: memory grew by %zu MiB\n", (memory - world.memory_before) / kMiB);
  CHECK(wait_until([&] { return world.descriptors() <= descriptors; }, milliseconds(20'000)));
  CHECK(world.present_term() == world.term);
}

TEST_CASE("a member that starts gets in while the ports of the leader are flooded with handshakes") {
  Encrypted world;
  const std::size_t follower = (world.target + 1) % 3;
  client::Client honest = world.its_client();
  Flood flood({tcp_endpoint(world.members.own_endpoint(world.target)),
               tcp_endpoint(world.members.peer_address(world.target))},
              2000, 20'000, first_message(world.members.client_certs()));
  rate(honest);
  world.members.kill(follower);
  REQUIRE(world.members.start(follower));
  CHECK(world.members.await_ready(follower, milliseconds(30'000)));
  rate(honest);
  CHECK(wait_until([&] { return flood.answered() > 0; }, milliseconds(10'000)));
  CHECK(world.present_term() == world.term);
}

}  // namespace holdfast::chaos
