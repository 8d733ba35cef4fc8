#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/calls.h"

namespace holdfast::test {
namespace {

/// Keeps the lines of one event.
class Lines final : public LogSink {
 public:
  void write(LogLevel, std::string_view event, std::initializer_list<LogField> fields) override {
    REQUIRE(event == "slow");
    std::map<std::string, std::string>& line = lines.emplace_back();
    for (const LogField& field : fields) line.emplace(field.key, field.value);
  }
  std::vector<std::map<std::string, std::string>> lines;
};

constexpr Instant at(int ms) { return Instant(milliseconds(ms)); }

rpc::SlowCall slow_write() {
  rpc::SlowCall call{"put", "app/a", "ok", {}, at(1150)};
  call.times.begun = at(1000);
  call.times.sent = at(1001);
  call.times.proposed = at(1010);
  call.log = {at(1030), at(1140)};
  return call;
}

// Every call takes longer.
constexpr Duration kAny{-1};

}  // namespace

TEST_CASE("the line of a slow write says where its time went") {
  Lines log;
  rpc::SlowCalls slow;
  CHECK_FALSE(slow.is_slow(std::chrono::hours(1)));
  slow.log_to(log, milliseconds(100));
  CHECK(slow.is_slow(milliseconds(100)));
  CHECK_FALSE(slow.is_slow(milliseconds(99)));
  slow.write(slow_write());
  const std::map<std::string, std::string> expected{
      {"method", "put"},   {"name", "app/a"},    {"outcome", "ok"},       {"total_ms", "150"},
      {"waited_ms", "10"}, {"durable_ms", "20"}, {"committed_ms", "130"}, {"applied_ms", "10"},
      {"held_back", "0"},  {"user", "-"},        {"client", "-"}};
  CHECK(log.lines.at(0) == expected);
}

TEST_CASE("a read is logged if the time to send its response makes it slow") {
  Lines log;
  rpc::SlowCalls slow;
  slow.log_to(log, milliseconds(100));
  const auto proxied =
      std::make_shared<const rpc::Caller>(rpc::Caller{.address = "proxy:1", .client = "10.0.0.7:0"});
  const auto is_logged = [&](int read_ms, int sent_ms) {
    log.lines.clear();
    slow.response_sent({"get_range", "app/", proxied, at(1000), at(1000 + read_ms)},
                       at(1000 + read_ms + sent_ms));
    return !log.lines.empty();
  };
  CHECK_FALSE(is_logged(50, 49));
  CHECK(is_logged(50, 50));
  CHECK_FALSE(is_logged(100, 99));  // the read has its own line
  REQUIRE(is_logged(100, 1800));
  const std::map<std::string, std::string> expected{
      {"method", "get_range"}, {"name", "app/"},   {"outcome", "ok"},
      {"total_ms", "1900"},    {"read_ms", "100"}, {"sent_ms", "1800"},
      {"held_back", "0"},      {"user", "-"},      {"client", "10.0.0.7:0"}};
  CHECK(log.lines.at(0) == expected);
  slow.response_sent({}, at(9000));
  CHECK(log.lines.size() == 1);
}

TEST_CASE("no call is slow if the option is zero") {
  Lines log;
  rpc::SlowCalls slow;
  slow.log_to(log, Duration(0));
  CHECK_FALSE(slow.is_slow(std::chrono::hours(1)));
}

TEST_CASE("of many slow calls some lines stand for all, and say for how many") {
  Lines log;
  rpc::SlowCalls slow;
  slow.log_to(log, milliseconds(100));
  for (int i = 0; i < 25; ++i) slow.write(slow_write());
  CHECK(log.lines.size() == 10);
  rpc::SlowCall later = slow_write();
  later.ended = at(20'000);
  slow.write(later);
  REQUIRE(log.lines.size() == 11);
  CHECK(log.lines.back().at("held_back") == "15");
}

TEST_CASE("a user's name is cut short and escaped in the log") {
  CHECK(rpc::shortened("app/a") == "app/a");
  CHECK(rpc::shortened(std::string("a b\n\\\0\xff", 7)) == R"(a\x20b\x0a\x5c\x00\xff)");
  CHECK(rpc::shortened(std::string(64, 'a')) == std::string(64, 'a'));
  CHECK(rpc::shortened(std::string(65, 'a')) == std::string(64, 'a') + "...");
}

TEST_CASE("writes, reads and calls that were passed on are told with the points that they came to") {
  Lines here, there;
  Cluster cluster(3);
  cluster.leader().server->context().slow_calls.log_to(here, kAny);
  cluster.follower().server->context().slow_calls.log_to(there, kAny);

  put(cluster, cluster.connect(cluster.leader()).configRequest().send().getConfig(), "app/a", "1");
  REQUIRE(here.lines.size() == 1);
  CHECK(here.lines[0].at("method") == "put");
  CHECK(here.lines[0].at("name") == "app/a");
  CHECK(here.lines[0].at("committed_ms") != "-");

  auto through_follower = cluster.connect(cluster.follower()).configRequest().send().getConfig();
  put(cluster, through_follower, "app/b", "1");
  REQUIRE(there.lines.size() == 1);
  CHECK(there.lines[0].at("passed_to") == cluster.leader().name);
  CHECK(here.lines.size() == 2);  // the leader has its own part of it

  REQUIRE(error_of(cluster.call(get_request(through_follower, "app/", "app0"))));
  REQUIRE(there.lines.size() == 2);
  CHECK(there.lines[1].at("method") == "get_range");
  CHECK(there.lines[1].at("confirmed_ms") != "-");
  CHECK(there.lines[1].at("read_ms") != "-");
}

TEST_CASE("a call that waited in a queue did so, though another leader took it over") {
  rpc::CallTimes times{.begun = at(1), .proposed = at(2), .waits = true};
  times.sent_at(at(3));
  CHECK(times.waits);
  CHECK(times.begun == at(1));
  CHECK(times.sent == at(3));
  CHECK(times.proposed == kNever);
}

TEST_CASE("a wait in a lock's queue is not slow") {
  Lines log;
  Cluster cluster;
  auto holdfast = cluster.connect(cluster.leader());
  auto locks = holdfast.locksRequest().send().getLocks();
  auto leases = holdfast.leasesRequest().send().getLeases();
  const LeaseId first = grant(cluster, leases, milliseconds(60'000));
  const LeaseId second = grant(cluster, leases, milliseconds(60'000));
  auto granted = cluster.call(acquire_request(locks, "deploy", first, true));
  auto waits = acquire_request(locks, "deploy", second, true).send();
  const state::Machine& machine = cluster.leader().node->machine();
  REQUIRE(cluster.run_until([&] { return machine.locks().waiters() == 1; }));

  rpc::ServiceContext& context = cluster.leader().server->context();
  context.slow_calls.log_to(log, kAny);
  auto release = locks.releaseRequest();
  release.setLock(as_text("deploy"));
  release.setToken(granted.getOutcome().getOk().getToken());
  cluster.call(release);
  REQUIRE(error_of(cluster.wait(kj::mv(waits))));
  REQUIRE(log.lines.size() == 1);
  CHECK(log.lines[0].at("method") == "release_lock");
  CHECK(log.lines[0].at("name") == "deploy");
  CHECK(machine.locks().waiters() == 0);
  CHECK(context.node.counters().locks_granted.value() == 2);
}

}  // namespace holdfast::test
