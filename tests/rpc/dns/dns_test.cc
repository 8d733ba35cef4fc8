#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <string>
#include <vector>

#define HAVE_STDBOOL_H 1  // or ldns makes macros of bool, true and false
#include <ldns/ldns.h>

#include "rpc/protocols/dns/rate_limit.h"
#include "rpc/protocols/dns/zone.h"
#include "tests/catch.h"
#include "tests/rpc/dns/queries.h"

namespace holdfast::rpc::dns {
namespace {

using registry::Health;
using registry::Instance;
using Lines = std::vector<std::string>;

const Lines kNegative = {
    "holdfast. 5 IN SOA 7f000001.addr.holdfast. hostmaster.holdfast. 1 3600 600 86400 5"};

/// A reply as a client reads it.
struct Heard {
  std::size_t size = 0;
  int code = 0;
  bool is_authoritative = false;
  bool is_truncated = false;
  Lines answers = {};
  Lines authority = {};
  Lines additional = {};
  std::string options = {};

  /// What follows the type of each answer, sorted.
  Lines data() const {
    Lines all;
    for (const std::string& line : answers)
      all.push_back(line.substr(line.find(' ', line.find(" IN ") + 4) + 1));
    std::sort(all.begin(), all.end());
    return all;
  }
  bool has_no_data() const { return code == 0 && answers.empty() && authority == kNegative; }
  bool has_no_name() const { return code == 3 && answers.empty() && authority == kNegative; }
};

Lines lines_of(const ldns_rr_list* records) {
  Lines lines;
  for (std::size_t at = 0; at < ldns_rr_list_rr_count(records); ++at) {
    char* const text = ldns_rr2str(ldns_rr_list_rr(records, at));
    std::string& line = lines.emplace_back(text);
    std::free(text);
    line.pop_back();
    std::replace(line.begin(), line.end(), '\t', ' ');
  }
  return lines;
}

Heard hear(const std::string& bytes) {
  ldns_pkt* packet = nullptr;
  REQUIRE(ldns_wire2pkt(&packet, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()) ==
          LDNS_STATUS_OK);
  Heard heard{bytes.size(),
              static_cast<int>(ldns_pkt_get_rcode(packet)) + 16 * ldns_pkt_edns_extended_rcode(packet),
              ldns_pkt_aa(packet),
              ldns_pkt_tc(packet),
              lines_of(ldns_pkt_answer(packet)),
              lines_of(ldns_pkt_authority(packet)),
              lines_of(ldns_pkt_additional(packet))};
  if (const ldns_rdf* const options = ldns_pkt_edns_data(packet))
    heard.options.assign(reinterpret_cast<const char*>(ldns_rdf_data(options)), ldns_rdf_size(options));
  CHECK(ldns_pkt_id(packet) == 0x1234);
  CHECK_FALSE(ldns_pkt_ra(packet));
  ldns_pkt_free(packet);
  return heard;
}

Instance at(std::string address, std::uint16_t port = 80, std::vector<std::string> tags = {},
            Health health = Health::kPassing) {
  Instance instance;
  instance.address = std::move(address);
  instance.port = port;
  instance.tags = std::move(tags);
  instance.health = health;
  return instance;
}

Instances listed(std::vector<Instance> instances) {
  const auto snapshot = std::make_shared<std::vector<std::shared_ptr<const Instance>>>();
  for (Instance& instance : instances) snapshot->push_back(std::make_shared<Instance>(std::move(instance)));
  return snapshot;
}

std::vector<Instance> many(std::size_t count) {
  std::vector<Instance> instances;
  for (std::size_t number = 0; number < count; ++number)
    instances.push_back(at("10.0." + std::to_string(number / 256) + "." + std::to_string(number % 256)));
  return instances;
}

Instance weighing(std::uint32_t weight, Instance instance) {
  instance.weight = weight;
  return instance;
}

Query query_of(const std::string& bytes, Transport transport = Transport::kUdp,
               std::size_t max_udp_bytes = kMaxDatagramBytes) {
  const auto query = read_query(bytes, transport, max_udp_bytes);
  REQUIRE(query);
  return query.value_or(Query());
}

Address address(std::string_view text) { return parse_address(text).value_or(""); }

struct Served {
  void add(const std::string& service, std::vector<Instance> instances) {
    services[service] = std::make_shared<const ServiceRecords>(std::vector{listed(std::move(instances))});
  }
  /// `name`: without the domain.
  Heard ask(const std::string& name, Type type = Type::kA, std::size_t udp_bytes = 0,
            Transport transport = Transport::kUdp) {
    const Query query = query_of(query_bytes(name + "holdfast", type, udp_bytes), transport, max_udp_bytes);
    Zone zone(settings, ++seed);
    const auto subject = zone.subject_of(query.name);
    REQUIRE(subject);
    const Resolution resolution{.query = query,
                                .asked_at = address("127.0.0.1"),
                                .is_stale = is_stale,
                                .subject = subject.value_or(Subject()),
                                .services = services};
    return hear(answer_with_aliases(zone, resolution, host_addresses));
  }

  Zone::Settings settings = {.domain = parse_host_name("Holdfast.").value_or("")};
  std::uint64_t seed = 0;
  std::size_t max_udp_bytes = kMaxDatagramBytes;
  bool is_stale = false;
  std::vector<Address> host_addresses = {};
  Services services = {};
};

}  // namespace

TEST_CASE_METHOD(Served, "a service has each address once, under the name as it was asked") {
  add("web", {at("10.0.1.5"), at("10.0.1.6"), at("10.0.1.5", 81), at("fd00::5"), at("::ffff:10.0.1.6")});
  CHECK(ask("web.service.").data() == Lines{"10.0.1.5", "10.0.1.6"});
  const Heard heard = ask("wEb.SERVICE.", Type::kAaaa);
  CHECK(heard.answers == Lines{"wEb.SERVICE.holdfast. 0 IN AAAA fd00::5"});
  CHECK(heard.is_authoritative);
  CHECK(ask("web.service.", Type::kAny).data() == Lines{"10.0.1.5", "10.0.1.6"});
}

TEST_CASE_METHOD(Served, "SRV has weights, ports and targets whose addresses come with it") {
  Instance heavy = at("10.0.1.5", 8080);
  heavy.weight = 100'000;
  add("web", {at("10.0.1.5", 8080), heavy, at("10.0.1.5", 8081), at("fd00::5"), at("DB.example.com."),
              at("10.0.1.7", 0)});
  for (const char* const name : {"web.service.", "_web._tcp.service.", "_WEB._TCP.service."}) {
    Heard heard = ask(name, Type::kSrv);
    CHECK(heard.data() == Lines{"1 1 80 db.example.com.",
                                "1 1 80 fd000000000000000000000000000005.addr.holdfast.",
                                "1 1 8081 0a000105.addr.holdfast.", "1 65535 8080 0a000105.addr.holdfast."});
    std::sort(heard.additional.begin(), heard.additional.end());
    CHECK(heard.additional == Lines{"0a000105.addr.holdfast. 0 IN A 10.0.1.5",
                                    "fd000000000000000000000000000005.addr.holdfast. 0 IN AAAA fd00::5"});
  }
}

TEST_CASE_METHOD(Served, "the targets of SRV resolve by themselves") {
  CHECK(ask("0A000105.addr.").data() == Lines{"10.0.1.5"});
  CHECK(ask("fd000000000000000000000000000005.addr.", Type::kAaaa).data() == Lines{"fd00::5"});
  CHECK(ask("0a000105.addr.", Type::kAaaa).has_no_data());
  for (const char* const name : {"0a0001.addr.", "0a00010g.addr.", "x.0a000105.addr.", "0a000105.x.addr."})
    CHECK(ask(name).has_no_name());
}

TEST_CASE_METHOD(Served, "tags and named ports select, in any letter case and with dots") {
  Instance first = at("10.0.0.1", 80, {"BLUE", "blue", "v1.2"});
  first.ports = {{"Metrics", 9100}};
  add("web", {first, at("10.0.0.2", 80, {"green"})});
  add("api.v1", {at("10.0.0.3", 80, {"blue"})});
  for (const char* const name :
       {"Blue.web.service.", "v1.2.web.service.", "_web._blue.service.", "_web._v1.2.service."})
    CHECK(ask(name).data() == Lines{"10.0.0.1"});
  for (const char* const name : {"api.v1.service.", "blue.api.v1.service.", "_api.v1._tcp.service."})
    CHECK(ask(name).data() == Lines{"10.0.0.3"});
  CHECK(ask("_metrics._tcp.web.service.", Type::kSrv).data() == Lines{"1 1 9100 0a000001.addr.holdfast."});
  for (const char* const name :
       {"red.web.service.", "_web._red.service.", "_admin._tcp.web.service.", "_web._.service."})
    CHECK(ask(name).has_no_name());
}

TEST_CASE_METHOD(Served, "a name that exists, or has names below it, is never NXDOMAIN") {
  Instance resting = at("10.0.0.2", 80, {"resting"});
  resting.maintenance = true;
  add("web", {at("10.0.0.1", 80, {"v1.2"}), resting});
  CHECK(ask("web.service.", Type::kAaaa).has_no_data());
  CHECK(ask("web.service.", Type::kCname).has_no_data());
  CHECK(ask("web.service.", Type::kNs).has_no_data());
  for (const char* const name : {"", "service.", "addr.", "_tcp.service.", "_tcp.web.service.",
                                 "2.web.service.", "resting.web.service.", "dc1.", "service.dc1."})
    CHECK(ask(name).has_no_data());
  for (const char* const name : {"db.service.", "_db._tcp.service.", "db.service.dc1.", "web.node.",
                                 "web.service.addr.", "web.service.a.b."})
    CHECK(ask(name).has_no_name());
  std::string longest = "service.";
  for (int label = 0; label < 118; ++label) longest.insert(0, "a.");
  CHECK(ask(longest).has_no_name());
}

TEST_CASE_METHOD(Served, "the domain has an SOA, and a name server at the address that was asked") {
  CHECK(ask("", Type::kSoa).answers == kNegative);
  const Heard heard = ask("", Type::kNs);
  CHECK(heard.data() == Lines{"7f000001.addr.holdfast."});
  CHECK(heard.additional == Lines{"7f000001.addr.holdfast. 0 IN A 127.0.0.1"});
  for (const char* const name : {"", "example.com", "xholdfast", "holdfast.com", "x\10holdfast"})
    CHECK_FALSE(Zone(settings, 1).subject_of(query_of(query_bytes(name, Type::kA)).name));
}

TEST_CASE_METHOD(Served, "a host name is one CNAME, and only where there is no address") {
  add("db", {at("a.example"), at("b.example")});
  add("mixed", {at("a.example", 80, {"far"}), at("10.0.0.1")});
  std::set<Lines> seen;
  for (int round = 0; round < 20; ++round) seen.insert(ask("db.service.", Type::kAaaa).answers);
  CHECK(seen == std::set<Lines>{{"db.service.holdfast. 0 IN CNAME a.example."},
                                {"db.service.holdfast. 0 IN CNAME b.example."}});
  CHECK(ask("mixed.service.").data() == Lines{"10.0.0.1"});
  CHECK(ask("mixed.service.", Type::kAaaa).has_no_data());
  CHECK(ask("far.mixed.service.").data() == Lines{"a.example."});
}

TEST_CASE_METHOD(Served, "an alias comes with the addresses of its target, or alone if there are none") {
  add("db", {at("db.example")});
  add("shop", {at("DB.service.holdfast")});
  const Lines alone = {"shop.service.holdfast. 0 IN CNAME db.service.holdfast."};
  CHECK(ask("shop.service.").answers == alone);
  host_addresses = {address("10.0.0.9")};
  for (const std::size_t udp_bytes : {0, 1232}) {
    CHECK(ask("shop.service.", Type::kA, udp_bytes).answers ==
          Lines{alone[0], "db.service.holdfast. 0 IN CNAME db.example.", "db.example. 0 IN A 10.0.0.9"});
  }
  for (const Type type : {Type::kAaaa, Type::kCname, Type::kAny})
    CHECK(ask("shop.service.", type).answers == alone);

  add("db", {at("fd00::5", 80, {}, Health::kCritical)});
  CHECK(ask("shop.service.", Type::kAaaa, 1232).answers ==
        Lines{alone[0], "db.service.holdfast. 0 IN AAAA fd00::5"});
  services.erase("db");
  const Heard dangling = ask("shop.service.");
  CHECK((dangling.code == 0 && dangling.answers == alone));
}

TEST_CASE_METHOD(Served, "at most eight aliases are followed, and a loop is not") {
  add("s0", {at("0a000001.addr.holdfast")});
  for (int number = 1; number <= 8; ++number)
    add("s" + std::to_string(number), {at("s" + std::to_string(number - 1) + ".service.holdfast")});
  const Heard eight = ask("s7.service.");
  REQUIRE(eight.answers.size() == 9);
  CHECK(eight.answers.back() == "0a000001.addr.holdfast. 0 IN A 10.0.0.1");
  CHECK(ask("s8.service.").data() == Lines{"s7.service.holdfast."});

  add("loop", {at("loop.service.holdfast"), at("s0.service.holdfast")});
  std::set<std::size_t> sizes;
  for (int round = 0; round < 40; ++round) sizes.insert(ask("LOOP.service.").answers.size());
  CHECK(sizes == std::set<std::size_t>{1, 3});
}

TEST_CASE_METHOD(Served, "an SRV-style name is never an alias") {
  Instance instance = at("db.example", 80, {"blue"});
  instance.ports = {{"admin", 81}};
  add("db", {instance});
  for (const char* const name : {"_db._tcp.service.", "_db._blue.service.", "_admin._tcp.db.service.dc1."}) {
    for (const Type type : {Type::kA, Type::kAaaa, Type::kCname, Type::kAny})
      CHECK(ask(name, type).has_no_data());
    CHECK(ask(name, Type::kSrv).answers.size() == 1);
  }
}

TEST_CASE_METHOD(Served, "a name may contain a data center, as in Consul") {
  add("web", {at("10.0.0.1", 80, {"blue"})});
  add("web.service", {at("10.0.0.2")});
  for (const char* const name : {"web.service.dc1.", "blue.web.service.EU-west.", "_web._tcp.service.dc1."})
    CHECK(ask(name).data() == Lines{"10.0.0.1"});
  CHECK(ask("web.service.service.").data() == Lines{"10.0.0.2"});
}

TEST_CASE_METHOD(Served, "an instance of weight 0 has an address record only if no other has a weight") {
  const Instance drained = weighing(0, at("10.0.0.1", 80, {"drained"}));
  add("web", {drained, at("10.0.0.2"), weighing(0, at("10.0.0.2", 81)), weighing(0, at("fd00::3"))});
  CHECK(ask("web.service.").data() == Lines{"10.0.0.2"});
  CHECK(ask("web.service.", Type::kAaaa).has_no_data());
  CHECK(ask("web.service.", Type::kSrv).answers.size() == 4);
  CHECK(ask("drained.web.service.").data() == Lines{"10.0.0.1"});
  add("web", {drained, at("10.0.0.2", 80, {}, Health::kCritical)});
  CHECK(ask("web.service.").data() == Lines{"10.0.0.1"});
  add("web", {drained, weighing(0, at("a.example")), at("b.example")});
  for (int round = 0; round < 10; ++round) CHECK(ask("web.service.").data() == Lines{"b.example."});
}

TEST_CASE_METHOD(Served, "the TTL applies to records and not to negative responses") {
  settings.ttl = std::chrono::seconds(30);
  add("web", {at("10.0.0.1")});
  CHECK(ask("web.service.").answers == Lines{"web.service.holdfast. 30 IN A 10.0.0.1"});
  const Heard heard = ask("web.service.", Type::kSrv);
  CHECK(heard.answers == Lines{"web.service.holdfast. 30 IN SRV 1 1 80 0a000001.addr.holdfast."});
  CHECK(heard.additional == Lines{"0a000001.addr.holdfast. 30 IN A 10.0.0.1"});
  CHECK(ask("db.service.").has_no_name());
}

TEST_CASE_METHOD(Served, "stale data is served, but never denies that a name exists") {
  is_stale = true;
  add("web", {at("10.0.0.1")});
  const Heard heard = ask("web.service.", Type::kA, 1232);
  CHECK(heard.data() == Lines{"10.0.0.1"});
  CHECK(heard.options.substr(4, 2) == two_bytes(3));
  CHECK(ask("web.service.", Type::kAaaa).has_no_data());
  for (const char* const name : {"db.service.", "blue.web.service."}) CHECK(ask(name).code == 2);
}

TEST_CASE_METHOD(Served, "an address limit yields random subsets that are not truncated") {
  settings.max_addresses = 8;
  add("web", many(60));
  std::set<std::string> seen;
  for (int round = 0; round < 100; ++round) {
    const Heard heard = ask("web.service.", Type::kA, 0, round % 2 == 0 ? Transport::kUdp : Transport::kTcp);
    REQUIRE((heard.answers.size() == 8 && !heard.is_truncated));
    seen.insert(heard.answers.begin(), heard.answers.end());
  }
  CHECK(seen.size() == 60);
  settings.max_addresses = 50;
  const Heard full = ask("web.service.");
  CHECK((full.answers.size() == 29 && !full.is_truncated));
  CHECK(ask("web.service.", Type::kSrv).is_truncated);
}

TEST_CASE_METHOD(Served, "a UDP response is limited by both the client's size and the server's") {
  max_udp_bytes = 8192;
  add("web", many(1000));
  for (const auto& [asked, allowed] : {std::pair{0U, 512U}, {4096U, 4096U}, {65535U, 8192U}}) {
    const std::size_t size = ask("web.service.", Type::kA, asked).size;
    CHECK((size <= allowed && size + 16 > allowed));
  }
}

TEST_CASE_METHOD(Served, "an address that DNS cannot hold is left out") {
  const std::string label = std::string(63, 'x') + ".";
  add("web", {at("/run/web.sock"), at("a b"), at("a..b"), at("."), at("a.."), at("10.0.0.256"),
              at("fe80::1%eth0"), at("x" + label), at(label + label + label + std::string(62, 'x')),
              at(std::string("10.0.0.1\0x", 10))});
  CHECK(ask("web.service.").has_no_data());
  CHECK(ask("web.service.", Type::kSrv).has_no_data());
  const std::string longest = label + label + label + std::string(61, 'x');
  add("long", {at(longest)});
  CHECK(ask("long.service.").data() == Lines{longest + "."});
}

TEST_CASE_METHOD(Served, "health is counted over the whole service, and an answer that ignores it says so") {
  const Instance failed = at("10.0.0.3", 80, {"blue"}, Health::kCritical);
  add("web", {at("10.0.0.1"), at("10.0.0.2", 80, {}, Health::kWarning), failed});
  const Heard sound = ask("web.service.", Type::kA, 1232);
  CHECK(sound.data() == Lines{"10.0.0.1", "10.0.0.2"});
  CHECK(sound.options.empty());
  CHECK(ask("blue.web.service.").has_no_data());

  add("web", {at("10.0.0.1"), at("10.0.0.2", 80, {}, Health::kCritical), failed});
  CHECK(ask("web.service.").data() == Lines{"10.0.0.1"});

  Instance resting = at("10.0.0.2");
  resting.maintenance = true;
  Instance starting = at("10.0.0.4", 80, {}, Health::kCritical);
  starting.has_passed = false;
  Instance strict = at("10.0.0.5", 80, {}, Health::kCritical);
  strict.strict_health = true;
  add("web", {resting, starting, strict});
  CHECK(ask("web.service.").has_no_data());

  add("web", {resting, starting, strict, failed});
  const Heard broken = ask("web.service.", Type::kA, 1232);
  CHECK(broken.data() == Lines{"10.0.0.3"});
  CHECK_THAT(broken.options, Catch::StartsWith(two_bytes(15)) && Catch::Contains("health is ignored"));
}

TEST_CASE_METHOD(Served, "every instance comes first as often as the others") {
  add("web", many(4));
  std::map<std::string, int> first;
  for (int round = 0; round < 400; ++round) {
    const Heard heard = ask("web.service.");
    REQUIRE(heard.data() == Lines{"10.0.0.0", "10.0.0.1", "10.0.0.2", "10.0.0.3"});
    ++first[heard.answers.front()];
  }
  CHECK(first.size() == 4);
  for (const auto& [line, count] : first) CHECK(count > 60);
}

TEST_CASE_METHOD(Served, "a reply fills what its query allows, and additional records go first") {
  add("ten", many(10));
  const Heard ten = ask("ten.service.", Type::kSrv);
  CHECK((ten.answers.size() == 10 && ten.additional.size() == 1 && !ten.is_truncated));
  CHECK(ask("ten.service.", Type::kSrv, 1232).additional.size() == 10);

  add("web", many(10'000));
  for (const auto& [asked, allowed] : {std::pair{0, 512}, {1, 512}, {700, 700}, {4096, 1232}}) {
    const Heard heard = ask("web.service.", Type::kA, asked);
    CHECK(heard.is_truncated);
    CHECK((static_cast<int>(heard.size) <= allowed && static_cast<int>(heard.size) + 16 > allowed));
  }
  for (const Type type : {Type::kA, Type::kSrv}) {
    const Heard heard = ask("web.service.", type, 512, Transport::kTcp);
    CHECK_FALSE(heard.is_truncated);
    CHECK((heard.size <= 65535 && heard.size > 65535 - 42));
    CHECK(std::set(heard.answers.begin(), heard.answers.end()).size() == heard.answers.size());
  }
}

TEST_CASE("what is no plain query gets the code that says so, and a reply gets nothing") {
  const std::string plain = query_bytes("web.service.holdfast", Type::kA);
  const std::string extended = query_bytes("web.service.holdfast", Type::kA, 1232);
  const auto changed = [](std::string bytes, std::size_t place, char byte) {
    bytes[place] = byte;
    return bytes;
  };
  const std::string label = std::string(63, 'x') + ".";
  const std::vector<std::pair<std::string, int>> cases = {
      {plain, 0},
      {query_bytes("web", Type::kA, 1232, two_bytes(10) + two_bytes(8) + "a cookie"), 0},
      {plain.substr(0, 12), 1},
      {plain.substr(0, plain.size() - 1), 1},
      {plain + "x", 1},
      {changed(plain, 5, 2), 1},                                      // two questions
      {changed(plain, 7, 1), 1},                                      // an answer
      {changed(plain, 12, '\xc0'), 1},                                // compression
      {changed(extended, plain.size() + 2, 1), 1},                    // an additional record that is no OPT
      {changed(extended, 11, 2) + extended.substr(plain.size()), 1},  // two OPT
      {query_bytes(label + label + label + label, Type::kA), 1},
      {query_bytes("web", Type::kA, 1232, std::string(1232, '\0')), 1},
      {changed(plain, 2, 5 << 3), 4},  // an update
      {query_bytes("holdfast", Type::kAxfr), 4},
      {changed(plain, plain.size() - 1, 3), 5},  // the class CH
      {changed(extended, plain.size() + 6, 1), 16},
  };
  for (const auto& [bytes, code] : cases) {
    CAPTURE(bytes);
    const Query query = query_of(bytes);
    const std::string reply = Reply(query, query.fault).bytes();
    CHECK(hear(reply).code == code);
    CHECK((reply[2] & 0x79) == (bytes[2] & 0x79));  // the opcode, and the wish for recursion
    CHECK(reply.size() <= bytes.size());
    CHECK_FALSE(read_query(reply, Transport::kUdp));
  }
  CHECK_FALSE(read_query(plain.substr(0, 11), Transport::kUdp));
}

TEST_CASE("an address has its rate, and does not use up another's") {
  RateLimit limit(10, 1);
  const auto admitted = [&limit](const char* from, int at_ms) {
    int count = 0;
    for (int round = 0; round < 100; ++round)
      count += limit.admit(address(from), Instant(milliseconds(at_ms)));
    return count;
  };
  CHECK(admitted("10.0.0.1", 0) == 10);
  CHECK(admitted("10.0.0.2", 0) == 10);
  CHECK(admitted("10.0.0.1", 300) == 3);
  CHECK(admitted("10.0.0.1", 60'000) == 10);
  CHECK(admitted("fd00::1", 60'000) == 10);
  CHECK(admitted("fd00::2", 60'000) == 0);
  CHECK(admitted("fd00:0:0:1::1", 60'000) == 10);

  RateLimit none(0, 1);
  for (int round = 0; round < 5000; ++round) REQUIRE(none.admit(address("10.0.0.1"), Instant()));
}

TEST_CASE("records are made once for each state of a service, and of a large one once a second") {
  RecordCache cache;
  const Instant start(milliseconds(1000));
  Instances small = listed(many(3));
  const auto first = cache.records_of("small", {small}, start);
  CHECK(cache.records_of("small", {small}, start) == first);
  CHECK_FALSE(cache.held("small", start));
  small = listed(many(2));
  CHECK(cache.records_of("small", {small}, start)->with_tag("")->ipv4.size() == 2);

  const Instances large = listed(many(RecordCache::kLargeService + 1));
  const auto made = cache.records_of("large", {large}, start);
  CHECK(cache.held("large", start + milliseconds(999)) == made);
  CHECK_FALSE(cache.held("large", start + milliseconds(1000)));

  small.reset();
  CHECK(cache.records_of("large", {large}, start + milliseconds(60'000)) == made);
  CHECK(cache.size() == 1);
}

}  // namespace holdfast::rpc::dns
