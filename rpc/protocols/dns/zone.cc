#include "rpc/protocols/dns/zone.h"

#include <algorithm>
#include <numeric>
#include <span>
#include <string_view>
#include <unordered_set>
#include <utility>
#include "base/letter_case.h"

namespace holdfast::rpc::dns {
namespace {

using Labels = std::span<const std::string_view>;

constexpr std::string_view kHexDigits = "0123456789abcdef";
constexpr ExtendedError kHealthIgnored{ExtendedError::Kind::kOther,
                                       "health is ignored: no instance is passing"};
constexpr ExtendedError kStale{ExtendedError::Kind::kStaleAnswer, kNotCaughtUp.text};

std::string dotted(Labels labels) {
  std::string text;
  for (const std::string_view label : labels) text.append(text.empty() ? "" : ".").append(label);
  return text;
}

/// The address that the label encodes, if any.
std::vector<Address> addresses_in(std::string_view label) {
  if ((label.size() != 8 && label.size() != 32) || label.find_first_not_of(kHexDigits) != label.npos)
    return {};
  Address address;
  for (std::size_t at = 0; at < label.size(); at += 2) {
    address += static_cast<char>(kHexDigits.find(label[at]) << 4U | kHexDigits.find(label[at + 1]));
  }
  return {address};
}

/// `labels`: those before "service".
Subject subject_of_service(Labels labels) {
  const auto is_marked = [](std::string_view label) { return label.starts_with('_'); };
  const auto marked = std::count_if(labels.begin(), labels.end(), is_marked);
  Subject subject;
  // _tcp.service and the like, whichever services there are.
  subject.has_names_below = labels.empty() || marked == 1;
  subject.is_srv_style = marked >= 2 && is_marked(labels.front());
  if (subject.is_srv_style) {
    const auto second = std::find_if(labels.begin() + 1, labels.end(), is_marked);
    const std::string first = dotted({labels.begin(), second}).substr(1);
    const std::string rest = dotted({second, labels.end()}).substr(1);
    if (rest.starts_with("tcp.") && !first.empty()) {
      subject.readings.push_back({.service = rest.substr(4), .port = first});
    } else if (!rest.empty()) {
      subject.readings.push_back({.service = first, .tag = rest == "tcp" ? "" : rest});
    }
  }
  for (std::size_t split = 0; split < labels.size(); ++split) {
    subject.readings.push_back(
        {.service = dotted(labels.subspan(split)), .tag = dotted(labels.first(split))});
  }
  return subject;
}

struct Match {
  const Records* records = nullptr;
  bool ignores_health = false;
};

/// The records of the first reading that exists.
Match match_service(const Subject& subject, const Services& services) {
  for (const Subject::Reading& reading : subject.readings) {
    const auto found = services.find(reading.service);
    if (found == services.end()) continue;
    const ServiceRecords& service = *found->second;
    const Records* const records =
        reading.port.empty() ? service.with_tag(reading.tag) : service.with_port(reading.port);
    if (records == nullptr) continue;
    const bool has_hosts = !records->ipv4.empty() || !records->ipv6.empty() || !records->named.empty();
    return {records, has_hosts && service.ignores_health()};
  }
  return {};
}

/// A name is an alias or has addresses, not both.
bool has_only_host_names(const Records& records) {
  return records.ipv4.empty() && records.ipv6.empty() && !records.named.empty();
}

bool is_address_type(Type type) { return type == Type::kA || type == Type::kAaaa; }

const std::vector<const Host*>& hosts_of_type(const Records& records, Type type) {
  return type == Type::kA ? records.ipv4 : records.ipv6;
}

/// Visits each item once, in an order drawn without a pass over them, until `visit` returns false.
template <typename Item, typename Visit>
void in_random_order(const std::vector<Item>& items, Random& random, const Visit& visit) {
  const std::size_t count = items.size();
  if (count == 0) return;
  std::size_t at = random.below(count);
  std::size_t step = random.between(1, count);
  while (std::gcd(step, count) != 1) ++step;
  for (std::size_t done = 0; done < count && visit(items[at]); ++done) at = (at + step) % count;
}

}  // namespace

Zone::Zone(Settings settings, std::uint64_t seed) : settings_(std::move(settings)), random_(seed) {}

std::optional<Subject> Zone::subject_of(const Name& name) const {
  const Name lower = lower_case(name);  // no length of a label is a letter
  std::vector<std::string_view> labels;
  for (std::string_view rest = lower; rest != settings_.domain;
       rest.remove_prefix(1 + labels.back().size())) {
    if (rest.size() <= 1) return std::nullopt;
    labels.push_back(rest.substr(1, static_cast<unsigned char>(rest.front())));
  }
  if (labels.empty()) return Subject{.is_apex = true, .has_names_below = true};
  if (labels.back() == "service") return subject_of_service(Labels(labels).first(labels.size() - 1));
  if (labels.size() == 1) return Subject{.has_names_below = true};  // "addr", or a data center
  if (labels.back() == "addr")
    return labels.size() == 2 ? Subject{.addresses = addresses_in(labels.front())} : Subject();
  // Consul's SERVICE.service.DC. A cluster is one data center, whatever its name.
  if (labels[labels.size() - 2] == "service")
    return subject_of_service(Labels(labels).first(labels.size() - 2));
  // Each of Consul's other names can also end with a data center.
  for (const Labels rest : {Labels(labels), Labels(labels).first(labels.size() - 1)}) {
    if (rest.size() == 2 && rest.back() == "addr") return Subject{.addresses = addresses_in(rest.front())};
    if (rest.size() == 1 && rest.back() == "addr") return Subject{.has_names_below = true};
    if (rest.back() == "node")
      return Subject{.node = dotted(rest.first(rest.size() - 1)), .has_names_below = rest.size() == 1};
    if (rest.front().starts_with('_') && rest.back().starts_with('_')) return subject_of_service(rest);
  }
  return Subject();
}

Zone::Next Zone::follow_alias(Resolution& resolution) {
  const Type type = resolution.query.type;
  if (!is_address_type(type) && type != Type::kCname && type != Type::kAny) return Next::kAnswer;
  // A resolver that cached an alias for such a name would send its SRV queries to the alias.
  if (resolution.subject.is_srv_style) return Next::kAnswer;
  const auto [records, ignores_health] = match_service(resolution.subject, resolution.services);
  if (records == nullptr || !has_only_host_names(*records)) return Next::kAnswer;

  const Name& target = records->named[random_.below(records->named.size())]->name;
  std::vector<Name>& aliases = resolution.aliases;
  const bool is_loop = target == lower_case(resolution.query.name) ||
                       std::find(aliases.begin(), aliases.end(), target) != aliases.end();
  aliases.push_back(target);
  resolution.alias_ignores_health = resolution.alias_ignores_health || ignores_health;
  resolution.subject = {};
  if (is_loop || aliases.size() > kMaxAliases || !is_address_type(type)) return Next::kAnswer;
  std::optional<Subject> subject = subject_of(target);
  if (!subject) return Next::kLookUpHost;
  resolution.subject = *std::move(subject);
  return Next::kListServices;
}

std::string Zone::answer(const Resolution& resolution) {
  const Query& query = resolution.query;
  const Subject& subject = resolution.subject;
  auto [records, ignores_health] = match_service(subject, resolution.services);
  std::vector<Host> hosts;
  hosts.reserve(subject.addresses.size());
  Records of_addresses;
  for (const Address& address : subject.addresses) {
    hosts.push_back({address, {}});
    (address.size() == 4 ? of_addresses.ipv4 : of_addresses.ipv6).push_back(&hosts.back());
    records = &of_addresses;
  }

  const bool exists = records != nullptr || subject.has_names_below || !resolution.aliases.empty();
  if (!exists && resolution.is_stale) return Reply(query, Code::kServerFailure, kNotCaughtUp).bytes();
  std::optional<ExtendedError> why;
  if (resolution.is_stale) why = kStale;
  if (ignores_health || resolution.alias_ignores_health) why = kHealthIgnored;
  Reply reply(query, exists ? Code::kNoError : Code::kNameError, why, settings_.ttl);
  if (!resolution.aliases.empty()) {
    add_aliases(reply, resolution, records);
    return reply.bytes();
  }
  const bool has_data = subject.is_apex ? add_apex(reply, query.type, resolution.asked_at)
                                        : records != nullptr && add_records(reply, query.type, *records);
  if (!has_data)
    reply.add_start_of_authority(Reply::Section::kAuthority, settings_.domain, name_of(resolution.asked_at));
  return reply.bytes();
}

bool Zone::add_records(Reply& reply, Type type, const Records& records) {
  if (type == Type::kSrv) {
    add_targets(reply, records.targets);
    return !records.targets.empty();
  }
  // Ref: RFC 8482, section 4.1
  if (type == Type::kAny) type = records.ipv4.empty() ? Type::kAaaa : Type::kA;
  if (!is_address_type(type)) return false;
  const std::vector<const Host*>& hosts = hosts_of_type(records, type);
  add_addresses(reply, hosts);
  return !hosts.empty();
}

/// Adds the whole chain if it leads to addresses, and otherwise only its first alias.
void Zone::add_aliases(Reply& reply, const Resolution& resolution, const Records* target) {
  const Type type = resolution.query.type;
  if (target == nullptr || hosts_of_type(*target, type).empty()) {
    reply.add_alias(resolution.aliases.front());
    return;
  }
  for (const Name& alias : resolution.aliases) {
    if (!reply.add_alias(alias)) return;
  }
  add_addresses(reply, hosts_of_type(*target, type));
}

void Zone::add_addresses(Reply& reply, const std::vector<const Host*>& hosts) {
  const std::size_t limit = settings_.max_addresses;
  std::size_t added = 0;
  in_random_order(hosts, random_, [&](const Host* host) -> bool {
    // An empty subset would deny that addresses exist, so the first address may still cause truncation.
    if (limit > 0 && added > 0 && (added == limit || !reply.has_room_for(host->address))) return false;
    ++added;
    return reply.add_address(host->address);
  });
}

void Zone::add_targets(Reply& reply, const std::vector<Target>& targets) {
  std::vector<const Host*> added;
  in_random_order(targets, random_, [&](const Target& target) {
    const Host& host = *target.host;
    if (!reply.add_service(target.weight, target.port, host.name.empty() ? name_of(host.address) : host.name))
      return false;
    added.push_back(&host);
    return true;
  });
  std::unordered_set<const Host*> seen;
  for (const Host* const host : added) {
    if (host->address.empty() || !seen.insert(host).second) continue;
    if (!reply.add_additional(name_of(host->address), settings_.domain, host->address)) return;
  }
}

bool Zone::add_apex(Reply& reply, Type type, const Address& asked_at) const {
  const Name server = name_of(asked_at);
  if (type == Type::kSoa || type == Type::kAny) {
    reply.add_start_of_authority(Reply::Section::kAnswer, settings_.domain, server);
    return true;
  }
  if (type != Type::kNs) return false;
  if (reply.add_name_server(server)) reply.add_additional(server, settings_.domain, asked_at);
  return true;
}

Name Zone::name_of(const Address& address) const {
  Name name(1, static_cast<char>(2 * address.size()));
  for (const char each : address) {
    const auto byte = static_cast<unsigned char>(each);
    name += kHexDigits[byte >> 4U];
    name += kHexDigits[byte & 0xfU];
  }
  return name.append("\4addr").append(settings_.domain);
}

}  // namespace holdfast::rpc::dns
