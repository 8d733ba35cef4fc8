#include "rpc/protocols/dns/service_records.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <tuple>
#include <utility>

#include "base/instance_choice.h"
#include "base/letter_case.h"

namespace holdfast::rpc::dns {
namespace {

constexpr std::chrono::seconds kBetweenSweeps{10};
// No query has room for a longer one.
constexpr std::size_t kLongestTag = 253;

std::optional<Host> parse_host(const std::string& text) {
  if (auto address = parse_address(text)) return Host{*std::move(address), {}};
  if (auto name = parse_host_name(text)) return Host{{}, *std::move(name)};
  return std::nullopt;
}

/// Requires: the instances of one host are added one after the other.
void add_instance(Records& records, const Host* host, std::uint16_t port, std::uint32_t weight) {
  if (host == nullptr) return;
  if (weight > 0 && !std::exchange(records.has_weight, true)) {
    for (auto* const hosts : {&records.ipv4, &records.ipv6, &records.named}) hosts->clear();
  }
  auto& hosts = host->address.empty()       ? records.named
                : host->address.size() == 4 ? records.ipv4
                                            : records.ipv6;
  const bool is_drained = weight == 0 && records.has_weight;
  if (!is_drained && (hosts.empty() || hosts.back() != host)) hosts.push_back(host);
  if (port == 0) return;
  records.targets.push_back(
      {host, port, static_cast<std::uint16_t>(std::min<std::uint32_t>(weight, 0xffff))});
}

/// Of several at one host and port, that with the greatest weight stays.
void drop_duplicates(std::vector<Target>& targets) {
  std::sort(targets.begin(), targets.end(), [](const Target& one, const Target& other) {
    return std::tie(one.host, one.port, other.weight) < std::tie(other.host, other.port, one.weight);
  });
  const auto is_same = [](const Target& one, const Target& other) {
    return one.host == other.host && one.port == other.port;
  };
  targets.erase(std::unique(targets.begin(), targets.end(), is_same), targets.end());
}

}  // namespace

ServiceRecords::ServiceRecords(const std::vector<Instances>& spellings,
                               const HasStrictTags& has_strict_tags) {
  std::vector<std::pair<Host, const registry::Instance*>> in_use;
  for (const Instances& instances : spellings) {
    HealthCount health;
    for (const auto& instance : *instances) health.add(*instance);
    ignores_health_ = ignores_health_ || health.ignores_health();
    for (const auto& listed : *instances) {
      const registry::Instance& instance = *listed;
      std::optional<Host> host = health.is_in_use(instance) ? parse_host(instance.address) : std::nullopt;
      if (host) {
        in_use.emplace_back(*std::move(host), &instance);
      } else {
        add(instance, nullptr);
      }
    }
  }
  std::sort(in_use.begin(), in_use.end(), [](const auto& one, const auto& other) {
    return std::tie(one.first.address, one.first.name) < std::tie(other.first.address, other.first.name);
  });
  hosts_.reserve(in_use.size());
  for (auto& [host, instance] : in_use) {
    if (hosts_.empty() || hosts_.back() != host) hosts_.push_back(std::move(host));
    add(*instance, &hosts_.back(),
        !is_critical(*instance) || !has_strict_tags || !has_strict_tags(*instance));
  }
  for (auto& [tag, records] : by_tag_) drop_duplicates(records.targets);
  for (auto& [name, records] : by_port_) drop_duplicates(records.targets);
}

void ServiceRecords::add(const registry::Instance& instance, const Host* host, bool is_in_tags) {
  add_instance(by_tag_[""], host, instance.port, instance.weight);
  for (const std::string& tag : instance.tags) {
    if (tag.size() <= kLongestTag)
      add_instance(records_of_tag(tag), is_in_tags ? host : nullptr, instance.port, instance.weight);
  }
  for (const auto& [name, port] : instance.ports) {
    add_instance(by_port_[lower_case(name)], host, port, instance.weight);
  }
}

Records& ServiceRecords::records_of_tag(const std::string& tag) {
  const auto [found, is_new] = by_tag_.try_emplace(lower_case(tag));
  // With v1.2.web, 2.web exists: a resolver may ask for it on its way.
  const std::size_t dot = tag.find('.');
  if (is_new && dot != std::string::npos) records_of_tag(tag.substr(dot + 1));
  return found->second;
}

const Records* ServiceRecords::find(const Index& index, std::string_view key) {
  const auto found = index.find(key);
  return found == index.end() ? nullptr : &found->second;
}

std::shared_ptr<const ServiceRecords> RecordCache::held(const std::string& service, Instant now) const {
  const auto found = entries_.find(service);
  return found != entries_.end() && now < found->second.held_until ? found->second.records : nullptr;
}

std::shared_ptr<const ServiceRecords> RecordCache::records_of(const std::string& service,
                                                              const std::vector<Instances>& spellings,
                                                              Instant now,
                                                              const HasStrictTags& has_strict_tags) {
  drop_outdated(now);
  Entry& entry = entries_[service];
  const auto is_same = [](const Instances& one, const auto& source) { return one == source.lock(); };
  if (entry.records &&
      std::equal(spellings.begin(), spellings.end(), entry.sources.begin(), entry.sources.end(), is_same)) {
    return entry.records;
  }
  std::size_t count = 0;
  for (const Instances& instances : spellings) count += instances->size();
  entry.sources.assign(spellings.begin(), spellings.end());
  entry.records = std::make_shared<const ServiceRecords>(spellings, has_strict_tags);
  entry.held_until = count > kLargeService ? now + kHoldTime : now;
  return entry.records;
}

void RecordCache::drop_outdated(Instant now) {
  if (now < next_sweep_) return;
  next_sweep_ = now + kBetweenSweeps;
  std::erase_if(entries_, [now](const auto& named) {
    const Entry& entry = named.second;
    return now >= entry.held_until && std::any_of(entry.sources.begin(), entry.sources.end(),
                                                  [](const auto& source) { return source.expired(); });
  });
}

}  // namespace holdfast::rpc::dns
