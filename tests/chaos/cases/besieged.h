#pragma once

#include <holdfast/client.h>

#include <asio/ip/tcp.hpp>
#include <cstdio>
#include <fstream>
#include <optional>

#include "base/endpoint.h"
#include "tests/catch.h"
#include "tests/chaos/cases/ready_servers.h"
#include "tests/chaos/waiting.h"
#include "tests/sanitized.h"

namespace holdfast::chaos {

using Socket = asio::ip::tcp::socket;

inline constexpr std::size_t kMiB = 1 << 20;

/// Three members, of which one is besieged: the leader, or the next one.
struct Besieged : ReadyServers {
  asio::io_context io;
  const std::size_t target;
  const std::uint64_t term = present_term();
  const std::size_t memory_before = memory();

  explicit Besieged(std::size_t behind_leader = 0, MembersOptions all = options())
      : ReadyServers(std::move(all)), target((find_leader() + behind_leader) % 3) {}

  static MembersOptions options() {
    MembersOptions all;
    // A loop that does nothing else for two seconds is found; a machine that builds beside the test is not.
    all.election_timeout = milliseconds(2000);
    all.heartbeat_interval = milliseconds(100);
    all.more_words = {"--handshake-timeout", "1s"};
    all.proxied = false;
    return all;
  }

  client::Client client() const {
    client::Options all = members.client_options();
    all.call_timeout = milliseconds(15'000);
    all.session_ttl = milliseconds(0);
    return client::Client(all);
  }
  /// As the members say that answer in time: on a machine that is slow just now that may be few of them.
  std::uint64_t present_term() const {
    std::optional<std::uint64_t> found;
    const auto find = [&] {
      const auto status = client().status();
      if (!status) return false;
      for (const auto& member : status->members) {
        if (member.role == "leader") found = member.term;
      }
      return found.has_value();
    };
    REQUIRE(wait_until(find, milliseconds(20'000)));
    return *found;
  }
  /// The target's, resident.
  std::size_t memory() const {
    std::ifstream status("/proc/" + std::to_string(members.pid(target)) + "/status");
    for (std::string word; status >> word;) {
      std::size_t kilobytes = 0;
      if (word == "VmRSS:" && status >> kilobytes) return kilobytes * 1024;
    }
    FAIL("it is gone");
    return 0;
  }
  Socket dial() {
    Socket socket(io);
    const auto door = *parse_endpoint(members.own_endpoint(target));
    socket.connect(asio::ip::tcp::endpoint(asio::ip::make_address(door.host), door.port));
    socket.non_blocking(true);
    return socket;
  }
  /// Others write and read as if nothing were.
  void check_others_are_served() const {
    client::Client other = client();
    for (int i = 0; i < 20; ++i) {
      const std::string value = std::to_string(i);
      const auto written = other.put("other", value);
      INFO((written ? "" : written.error().message));
      REQUIRE(written);
      const auto got = other.get("other");
      REQUIRE(got);
      REQUIRE(got->entries.size() == 1);
      CHECK(got->entries[0].value == value);
    }
  }
  void check_unmoved(std::size_t most_growth) const {
    CHECK(present_term() == term);
    const std::size_t now = memory();
    const std::size_t growth = now > memory_before ? now - memory_before : 0;
    INFO("it grew by " << growth / kMiB << " MiB");
    CHECK((growth < most_growth || test::kSanitized));
    std::printf("hostile: memory grew by %zu MiB of at most %zu\n", growth / kMiB, most_growth / kMiB);
  }
};

}  // namespace holdfast::chaos
