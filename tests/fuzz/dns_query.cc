#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "rpc/protocols/dns/zone.h"
#include "tests/fuzz/targets.h"
#include "tests/rpc/dns/queries.h"

#define HAVE_STDBOOL_H 1  // or ldns makes macros of bool, true and false
#include <ldns/ldns.h>

namespace holdfast::fuzz {
namespace {

namespace dns = rpc::dns;

std::shared_ptr<const dns::ServiceRecords> service_at(const std::vector<std::string>& addresses,
                                                      const std::string& tag, registry::Health health) {
  std::vector<registry::Instance> instances(addresses.size());
  for (std::size_t at = 0; at < addresses.size(); ++at) {
    instances[at].address = addresses[at];
    instances[at].port = 80;
    instances[at].tags = {tag};
    instances[at].ports = {{"http", 8080}};
    instances[at].health = health;
  }
  const auto listed = std::make_shared<std::vector<std::shared_ptr<const registry::Instance>>>();
  for (const auto& instance : instances) listed->push_back(std::make_shared<registry::Instance>(instance));
  return std::make_shared<const dns::ServiceRecords>(std::vector<dns::Instances>{listed});
}

dns::Services fixed_services() {
  std::vector<std::string> addresses = {"fd00::1", "db.example"};
  for (int number = 0; number < 100; ++number) addresses.push_back("10.0.0." + std::to_string(number));
  return {{"web", service_at(addresses, "v1.2", registry::Health::kCritical)},
          {"alias", service_at({"alias.service.holdfast", "db.service.holdfast", "web.service.dc1.holdfast"},
                               "", registry::Health::kPassing)}};
}

void check_reply(const std::string& reply, const dns::Query& query) {
  INVARIANT(reply.size() <= query.max_reply_bytes, "a reply fits what its query allows");
  INVARIANT(!dns::read_query(reply, query.transport), "a reply gets no reply");
  INVARIANT(reply.compare(12, query.name.size(), query.name) == 0,
            "the question is repeated as it was asked");
  ldns_pkt* packet = nullptr;
  const ldns_status status =
      ldns_wire2pkt(&packet, reinterpret_cast<const std::uint8_t*>(reply.data()), reply.size());
  INVARIANT(status == LDNS_STATUS_OK && ldns_pkt_id(packet) == query.id,
            "a reply can be read, and has the id");
  ldns_pkt_free(packet);
}

}  // namespace

void dns_query(std::string_view bytes) {
  static const dns::Services kFixed = fixed_services();
  dns::Services services = kFixed;
  // A client that registers chooses addresses and tags as freely.
  const std::string text(bytes.substr(bytes.rfind('\0') + 1, 256));
  services["db"] = service_at({text}, text, registry::Health::kPassing);

  dns::Zone zone(
      {.domain = dns::parse_host_name("holdfast").value_or(""), .max_addresses = bytes.size() % 2 * 40},
      bytes.size());
  const auto answer = [&](std::string_view asked, dns::Transport transport) {
    const auto query = dns::read_query(asked, transport, 8192);
    if (!query) return;
    const std::string empty = dns::Reply(*query, query->fault).bytes();
    INVARIANT(empty.size() <= asked.size(), "a reply without records amplifies nothing");
    check_reply(empty, *query);
    const auto subject = query->fault == dns::Code::kNoError ? zone.subject_of(query->name) : std::nullopt;
    if (!subject) return;
    const dns::Address address(16, '\1');
    const dns::Resolution resolution{.query = *query,
                                     .asked_at = address,
                                     .is_stale = bytes.size() % 3 == 0,
                                     .subject = *subject,
                                     .services = services};
    check_reply(dns::answer_with_aliases(zone, resolution, {address}), *query);
  };
  answer(bytes, dns::Transport::kUdp);
  answer(bytes, dns::Transport::kTcp);
  answer(dns::query_bytes("db.service.holdfast", dns::Type::kSrv), dns::Transport::kUdp);
  answer(dns::query_bytes("alias.service.holdfast", dns::Type::kAaaa), dns::Transport::kUdp);
}

std::vector<std::string> dns_query_seeds() {
  using dns::query_bytes;
  using dns::Type;
  const std::string cookie = dns::two_bytes(10) + dns::two_bytes(8) + "10.0.1.5";
  return {query_bytes("web.service.holdfast", Type::kA),
          query_bytes("V1.2.web.service.holdfast", Type::kAaaa, 1232, cookie),
          query_bytes("_web._tcp.service.holdfast", Type::kSrv, 700),
          query_bytes("_http._tcp.web.service.holdfast", Type::kSrv),
          query_bytes("db.service.holdfast", Type::kAny, 4096,
                      dns::two_bytes(12) + dns::two_bytes(10) + "db.example"),
          query_bytes("0a000105.addr.holdfast", Type::kA),
          query_bytes("holdfast", Type::kNs),
          query_bytes("example.com", Type::kSoa)};
}

}  // namespace holdfast::fuzz
