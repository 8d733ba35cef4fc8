#include "rpc/protocols/dns/responder.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "base/endpoint.h"
#include "base/letter_case.h"
#include "rpc/call_sequence.h"
#include "rpc/protocol_context.h"

namespace holdfast::rpc::dns {
namespace {

using Why = ExtendedError::Kind;

// Beyond so many that wait, a query over UDP is sent to TCP, where a connection has one at a time.
constexpr std::size_t kMaxWaiting = 512;
constexpr std::uint16_t kFirstUnprivilegedPort = 1024;
constexpr std::chrono::minutes kBetweenWarnings{1};
// A member that can reach a quorum catches up within this time, and so never serves what it stored earlier.
constexpr std::chrono::seconds kWaitBeforeServingStale{2};

std::shared_ptr<const Caller> with_client(Caller caller, const Address& address, std::uint16_t port) {
  std::array<char, INET6_ADDRSTRLEN> host{};
  ::inet_ntop(address.size() == 4 ? AF_INET : AF_INET6, address.data(), host.data(), host.size());
  caller.client = Endpoint{host.data(), port}.to_string();
  return std::make_shared<const Caller>(std::move(caller));
}

}  // namespace

/// A query that waits for the call layer or for a host lookup.
struct Responder::Pending {
  Resolution resolution;
  std::shared_ptr<const Caller> caller;
  Send send;
};

Responder::Responder(ProtocolContext& context, Settings settings, LogSink& logging)
    : context_(context),
      settings_(std::move(settings)),
      logging_(logging),
      started_(context.loop.recent()),
      datagrams_(admit()),
      zone_(settings_.zone, Random(settings_.seed).next()),
      rate_limit_(settings_.rate, settings_.seed),
      calls_(std::make_unique<CallSequence>(context)) {}

Responder::~Responder() = default;

std::shared_ptr<const Caller> Responder::admit(std::string client) {
  return context_.admit({.address = "dns", .user = settings_.user, .client = std::move(client)});
}

void Responder::answer_datagram(std::string_view bytes, const Address& from, std::uint16_t from_port,
                                const Address& to, Send send) {
  std::optional<Query> query = read_query(bytes, Transport::kUdp, settings_.max_udp_bytes);
  // Services such as chargen reply to anything, and would to our error, for ever.
  if (!query || (query->name.empty() && from_port < kFirstUnprivilegedPort)) return send("");
  const bool is_admitted = rate_limit_.admit(from, context_.loop.recent()) && waiting_ < kMaxWaiting;
  if (is_admitted) {
    auto caller = context_.audit != nullptr ? with_client(*datagrams_, from, from_port) : datagrams_;
    return answer(*std::move(query), std::move(caller), to, std::move(send));
  }
  // No larger than the query, so it amplifies nothing.
  Reply reply(*query, query->fault);
  reply.mark_truncated();
  send(reply.bytes());
}

void Responder::answer_on_connection(std::string_view bytes, std::shared_ptr<const Caller> connection,
                                     const Address& to, Send send) {
  std::optional<Query> query = read_query(bytes, Transport::kTcp);
  if (!query) return send("");
  answer(*std::move(query), std::move(connection), to, std::move(send));
}

void Responder::answer(Query query, std::shared_ptr<const Caller> caller, const Address& to, Send send) {
  if (query.fault != Code::kNoError) return send(Reply(query, query.fault).bytes());
  std::optional<Subject> subject = zone_.subject_of(query.name);
  if (!subject) return send(Reply(query, Code::kRefused, ExtendedError{Why::kNotAuthoritative}).bytes());
  if (const auto why = check_staleness()) return send(Reply(query, Code::kServerFailure, why).bytes());
  Resolution resolution{
      .query = std::move(query), .asked_at = to, .is_stale = !caught_up_to_, .subject = *std::move(subject)};
  list_services(
      std::make_unique<Pending>(Pending{std::move(resolution), std::move(caller), std::move(send)}));
}

std::optional<ExtendedError> Responder::check_staleness() {
  const Instant now = context_.loop.recent();
  const bool has_limit = settings_.max_stale > milliseconds(0);
  if (caught_up_to_ && (!has_limit || now - *caught_up_to_ <= settings_.max_stale)) return std::nullopt;
  if (!caught_up_to_ && now - started_ < kWaitBeforeServingStale) return kNotCaughtUp;
  if (is_warning_due("dns_stale")) {
    logging_.write(LogLevel::kWarn, "dns_stale",
                   {{"explanation",
                     has_limit ? "this member cannot confirm that its data is newer than --dns-max-stale, so "
                                 "DNS returns SERVFAIL; check that it can reach a quorum"
                               : "this member has not caught up since it started, so DNS returns its stored "
                                 "data; check that it can reach a quorum"}});
  }
  if (!has_limit) return std::nullopt;
  // The age of the data that a member stored before it restarted is unknown, so it exceeds every limit.
  return ExtendedError{Why::kNotReady, "this member's data may be older than --dns-max-stale"};
}

void Responder::list_services(std::unique_ptr<Pending> pending) {
  Resolution& resolution = pending->resolution;
  resolution.services.clear();
  if (!resolution.subject.node.empty()) return find_node(std::move(pending));
  // Every query asks, for its rights. No service has the empty name; without any name, all would be listed.
  ListInstances list{.services = {""}, .any_case = true, .serializable = true};
  for (const Subject::Reading& reading : resolution.subject.readings) {
    if (auto held = cache_.held(reading.service, context_.loop.recent())) {
      resolution.services.emplace(reading.service, std::move(held));
    } else {
      list.services.push_back(reading.service);
    }
  }
  ask(std::move(list), std::move(pending), [this](const Answer& listed, Resolution& asked) {
    add_services(std::get<ListedInstances>(listed), asked.services);
  });
}

/// A node is resolved like a service with one instance, so that its address can be a host name.
void Responder::find_node(std::unique_ptr<Pending> pending) {
  const QueryCatalog nodes{.kind = QueryCatalog::Kind::kNodes, .serializable = true};
  ask(nodes, std::move(pending), [](const Answer& answer, Resolution& resolution) {
    const std::string& name = resolution.subject.node;
    const auto& all = std::get<CatalogAnswer>(answer).view->nodes;
    auto found = std::ranges::lower_bound(
        all, name, {}, [](const auto& view) -> const std::string& { return view->node->name; });
    if (found == all.end() || (*found)->node->name != name)
      found = std::ranges::find(all, name, [](const auto& view) { return lower_case(view->node->name); });
    if (found == all.end()) return;
    registry::Instance instance;
    instance.address = (*found)->node->address;
    const Instances instances = std::make_shared<Instances::element_type>(
        1, std::make_shared<const registry::Instance>(std::move(instance)));
    resolution.subject.readings = {{.service = name}};
    resolution.services[name] = std::make_shared<const ServiceRecords>(std::vector{instances});
  });
}

void Responder::ask(Request request, std::unique_ptr<Pending> pending,
                    std::function<void(const Answer&, Resolution&)> use) {
  CallOptions options;
  options.caller = pending->caller;
  options.at_once = true;
  options.protocol = Protocol::kDns;
  ++waiting_;
  calls_->ask(
      std::move(request), options,
      [this, pending = std::move(pending), use = std::move(use)](const Result<Answer>& answer) mutable {
        --waiting_;
        if (!answer) {
          const Query& query = pending->resolution.query;
          return pending->send(is_access_refusal(answer.error().code)
                                   ? refuse(query)
                                   : Reply(query, Code::kServerFailure).bytes());
        }
        use(*answer, pending->resolution);
        follow_alias(std::move(pending));
      });
}

void Responder::follow_alias(std::unique_ptr<Pending> pending) {
  const Zone::Next next = zone_.follow_alias(pending->resolution);
  if (next == Zone::Next::kListServices) return list_services(std::move(pending));
  if (next == Zone::Next::kAnswer || !settings_.look_up_host) return finish(*pending);
  const std::string host = host_name_text(pending->resolution.aliases.back());
  settings_.look_up_host(host, [this, pending = std::move(pending)](std::vector<Address> addresses) {
    pending->resolution.subject.addresses = std::move(addresses);
    finish(*pending);
  });
}

void Responder::finish(Pending& pending) {
  std::string reply = zone_.answer(pending.resolution);
  context_.charge_bytes(reply.size());
  pending.send(std::move(reply));
}

void Responder::add_services(const ListedInstances& listed, Services& services) {
  std::map<std::string, std::vector<Instances>> spellings;
  for (const auto& [name, instances] : listed.services) spellings[lower_case(name)].push_back(instances);
  // Tags such as "active" and "primary" name a role, which a dead instance has lost.
  const HasStrictTags has_strict_tags = [this, &listed](const registry::Instance& instance) {
    const auto is_in_catalog = [&](const auto& service) {
      return listed.is_in_catalog(service.first, instance);
    };
    return zone_.is_consul() && std::ranges::any_of(listed.services, is_in_catalog);
  };
  for (const auto& [name, instances] : spellings) {
    const auto& records = services[name] =
        cache_.records_of(name, instances, context_.loop.recent(), has_strict_tags);
    if (!records->ignores_health() || !is_warning_due("dns_ignores_health " + name)) continue;
    logging_.write(LogLevel::kWarn, "dns_ignores_health",
                   {{"service", name},
                    {"explanation",
                     "none of its instances is passing, so DNS returns the critical instances that have "
                     "passed before; \"holdfast resolve\" shows why their checks fail"}});
  }
}

std::string Responder::refuse(const Query& query) {
  if (is_warning_due("dns_refused")) {
    const std::string explanation =
        settings_.user.empty()
            ? "authentication is enabled and DNS has no credentials; start this member with --dns-user USER, "
              "a user who may read the services that DNS should return"
            : "--dns-user " + settings_.user + " is not a known user; add it: holdfast user add " +
                  settings_.user + " --no-password";
    logging_.write(LogLevel::kWarn, "dns_refused", {{"explanation", explanation}});
  }
  return Reply(query, Code::kRefused, ExtendedError{Why::kProhibited, "DNS has no user; see --dns-user"})
      .bytes();
}

bool Responder::is_warning_due(const std::string& subject) {
  const Instant now = context_.loop.recent();
  if (now >= warned_until_) {
    warned_.clear();
    warned_until_ = now + kBetweenWarnings;
  }
  return warned_.insert(subject).second;
}

}  // namespace holdfast::rpc::dns
