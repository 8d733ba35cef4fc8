#include "server/probes/probe_runner.h"

#include <asio/ip/tcp.hpp>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/alarm.h"
#include "tests/catch.h"

namespace holdfast::server {

namespace {

/// The kernel accepts connections on this port, so a TCP check passes and an HTTP check hangs.
struct SilentTarget {
  void run(catalog::Check::Kind kind, milliseconds timeout, ProbeRunner::Done done) {
    catalog::Check check{"check"};
    check.kind = kind;
    const std::string address = "127.0.0.1:" + std::to_string(listener.local_endpoint().port());
    check.probe.target = kind == catalog::Check::Kind::kHttp ? "http://" + address : address;
    check.probe.origin = "127.0.0.1";
    check.probe.timeout = timeout;
    runner.run(std::make_shared<const catalog::Check>(check), std::make_shared<const std::vector<Endpoint>>(),
               std::move(done));
  }

  void run_loop() {
    net::Alarm limit(loop);
    limit.set_after(std::chrono::seconds(20), [this] { loop.stop(); });
    loop.run();
  }

  net::EventLoop loop;
  asio::ip::tcp::acceptor listener{loop.io(), {asio::ip::address_v4::loopback(), 0}};
  ProbeRunner runner{loop, {.max_runs = 4}};
};

}  // namespace

TEST_CASE("more hanging targets than the limit do not block another check, or the shutdown") {
  SilentTarget target;
  int hanging_results = 0;
  for (int i = 0; i < 6; ++i)
    target.run(catalog::Check::Kind::kHttp, std::chrono::minutes(1), [&](const auto&) { ++hanging_results; });
  bool has_passed = false;
  target.run(catalog::Check::Kind::kTcp, std::chrono::minutes(1), [&](const auto& outcome) {
    has_passed = outcome && outcome->status == catalog::Health::kPassing;
    target.loop.stop();
  });
  target.run_loop();
  CHECK(has_passed);
  CHECK(hanging_results == 0);
}

TEST_CASE("a run that made room for another check is repeated, and times out") {
  constexpr int kRuns = 6;
  SilentTarget target;
  int timeouts = 0;
  for (int i = 0; i < kRuns; ++i) {
    target.run(catalog::Check::Kind::kHttp, milliseconds(1300), [&](const auto& outcome) {
      if (outcome && outcome->kind == rpc::ProbeOutcome::Kind::kUnreachable && ++timeouts == kRuns)
        target.loop.stop();
    });
  }
  target.run_loop();
  CHECK(timeouts == kRuns);
}

}  // namespace holdfast::server
