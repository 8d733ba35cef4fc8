#include <string>
#include <vector>

#include "server/dns_ports.h"
#include "tests/catch.h"
#include "tests/rpc/cluster.h"
#include "tests/rpc/dns/queries.h"
#include "tests/streams/split_runs.h"

namespace holdfast::test {
namespace {

namespace dns = rpc::dns;

constexpr std::size_t kQueries = 400;

/// Each response repeats its question, so damaged bytes show. Over TCP a message follows its length.
std::string random_queries(Random& random) {
  std::string bytes;
  for (std::size_t number = 0; number < kQueries; ++number) {
    const std::string name = "s" + std::to_string(random.next()) + ".service.holdfast";
    const std::string padding(random.below(900), '\0');
    constexpr std::size_t kPaddingOption = 12;  // RFC 7830
    const std::string query = dns::query_bytes(
        name, dns::Type::kA, 1232, dns::two_bytes(kPaddingOption) + dns::two_bytes(padding.size()) + padding);
    bytes += dns::two_bytes(query.size()) + query;
  }
  return bytes;
}

std::vector<std::string> dns_messages(std::string_view bytes) {
  std::vector<std::string> messages;
  while (bytes.size() >= 2) {
    const std::size_t size =
        256U * static_cast<unsigned char>(bytes[0]) + static_cast<unsigned char>(bytes[1]);
    if (bytes.size() < 2 + size) break;
    messages.emplace_back(bytes.substr(2, size));
    bytes.remove_prefix(2 + size);
  }
  return messages;
}

/// Remembers the address that the DNS server logs.
struct DnsAddress final : LogSink {
  void write(LogLevel, std::string_view event, std::initializer_list<LogField> fields) override {
    for (const LogField& field : fields) {
      if (event == "serving_dns" && field.key == "listen") text = field.value;
    }
  }
  std::string text;
};

// DNS is not served over TLS.
TEST_CASE("DNS responses over TCP do not depend on how the queries are split") {
  Cluster cluster;
  server::Options options;
  options.dns.listen = {{"127.0.0.1", 0}};
  DnsAddress address;
  const auto ports = server::DnsPorts::open(options, cluster.loop, address);
  REQUIRE(ports);
  (*ports)->start(cluster.leader().server->context(), 1);
  net::test::settle(cluster.loop);
  const auto endpoint = parse_endpoint(address.text);
  REQUIRE(endpoint);

  const auto responses_to = [&](const std::string& queries, Split split) {
    SplitClient client(cluster.loop, *endpoint, nullptr, std::move(split));
    client.send(queries);
    return dns_messages(
        client.receive([](const std::string& bytes) { return dns_messages(bytes).size() == kQueries; }));
  };
  for (const std::uint64_t seed : split_seeds()) {
    CAPTURE(seed);
    Random random(seed);
    const std::string queries = random_queries(random);
    const std::vector<std::string> whole = responses_to(queries, Split::none());
    REQUIRE(whole.size() == kQueries);
    REQUIRE(responses_to(queries, Split::random(random.next(), queries.size())) == whole);
  }
}

}  // namespace
}  // namespace holdfast::test
