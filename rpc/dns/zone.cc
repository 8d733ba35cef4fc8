#include "rpc/dns/zone.h"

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
                                       "health is ignored: too many instances are critical"};

std::string dotted(Labels labels) {
  std::string text;
  for (const std::string_view label : labels) text.append(text.empty() ? "" : ".").append(label);
  return text;
}

/// Empty if the label is none.
Address address_in(std::string_view label) {
  if ((label.size() != 8 && label.size() != 32) || label.find_first_not_of(kHexDigits) != label.npos)
    return {};
  Address address;
  for (std::size_t at = 0; at < label.size(); at += 2) {
    address += static_cast<char>(kHexDigits.find(label[at]) << 4U | kHexDigits.find(label[at + 1]));
  }
  return address;
}

/// `labels`: those before "service".
Subject subject_of_service(Labels labels) {
  const auto is_marked = [](std::string_view label) { return label.starts_with('_'); };
  const auto marked = std::count_if(labels.begin(), labels.end(), is_marked);
  Subject subject;
  // _tcp.service and the like, whichever services there are.
  subject.has_names_below = labels.empty() || marked == 1;
  if (marked >= 2 && is_marked(labels.front())) {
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

Zone::Zone(Name domain, std::uint64_t seed) : domain_(std::move(domain)), random_(seed) {}

std::optional<Subject> Zone::subject_of(const Name& name) const {
  const Name lower = lower_case(name);  // no length of a label is a letter
  std::vector<std::string_view> labels;
  for (std::string_view rest = lower; rest != domain_; rest.remove_prefix(1 + labels.back().size())) {
    if (rest.size() <= 1) return std::nullopt;
    labels.push_back(rest.substr(1, static_cast<unsigned char>(rest.front())));
  }
  if (labels.empty()) return Subject{.is_apex = true, .has_names_below = true};
  if (labels.back() == "service") return subject_of_service(Labels(labels).first(labels.size() - 1));
  if (labels.back() != "addr" || labels.size() > 2) return Subject();
  if (labels.size() == 1) return Subject{.has_names_below = true};
  return Subject{.address = address_in(labels.front())};
}

std::string Zone::answer(const Query& query, const Subject& subject, const Services& services,
                         const Address& asked_at) {
  const Records* records = nullptr;
  std::optional<ExtendedError> why;
  for (const Subject::Reading& reading : subject.readings) {
    const auto found = services.find(reading.service);
    if (found == services.end()) continue;
    const ServiceRecords& service = *found->second;
    records = reading.port.empty() ? service.with_tag(reading.tag) : service.with_port(reading.port);
    if (records == nullptr) continue;
    if (service.ignores_health()) why = kHealthIgnored;
    break;
  }
  const Host host{subject.address, {}};
  Records of_address;
  if (!host.address.empty()) {
    (host.address.size() == 4 ? of_address.ipv4 : of_address.ipv6).push_back(&host);
    records = &of_address;
  }

  Reply reply(query, records != nullptr || subject.has_names_below ? Code::kNoError : Code::kNameError, why);
  const bool has_data = subject.is_apex ? add_apex(reply, query.type, asked_at)
                                        : records != nullptr && add_records(reply, query.type, *records);
  if (!has_data) reply.add_start_of_authority(Reply::Section::kAuthority, domain_, name_of(asked_at));
  return reply.bytes();
}

bool Zone::add_records(Reply& reply, Type type, const Records& records) {
  if (type == Type::kSrv) {
    add_targets(reply, records.targets);
    return !records.targets.empty();
  }
  // Ref: RFC 8482, section 4.1
  if (type == Type::kAny) type = records.ipv4.empty() ? Type::kAaaa : Type::kA;
  if (type != Type::kA && type != Type::kAaaa && type != Type::kCname) return false;
  // A name is an alias or has addresses, not both.
  if (records.ipv4.empty() && records.ipv6.empty() && !records.named.empty()) {
    reply.add_alias(records.named[random_.below(records.named.size())]->name);
    return true;
  }
  if (type == Type::kCname) return false;
  const std::vector<const Host*>& hosts = type == Type::kA ? records.ipv4 : records.ipv6;
  in_random_order(hosts, random_, [&reply](const Host* host) { return reply.add_address(host->address); });
  return !hosts.empty();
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
    if (!reply.add_additional(name_of(host->address), domain_, host->address)) return;
  }
}

bool Zone::add_apex(Reply& reply, Type type, const Address& asked_at) const {
  const Name server = name_of(asked_at);
  if (type == Type::kSoa || type == Type::kAny) {
    reply.add_start_of_authority(Reply::Section::kAnswer, domain_, server);
    return true;
  }
  if (type != Type::kNs) return false;
  if (reply.add_name_server(server)) reply.add_additional(server, domain_, asked_at);
  return true;
}

Name Zone::name_of(const Address& address) const {
  Name name(1, static_cast<char>(2 * address.size()));
  for (const char each : address) {
    const auto byte = static_cast<unsigned char>(each);
    name += kHexDigits[byte >> 4U];
    name += kHexDigits[byte & 0xfU];
  }
  return name.append("\4addr").append(domain_);
}

}  // namespace holdfast::rpc::dns
