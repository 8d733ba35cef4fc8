#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "registry/registry_table.h"
#include "rpc/protocols/dns/message.h"

namespace holdfast::rpc::dns {

/// The listed instances of one service. Owners: the registry until the service changes, and answers.
using Instances = registry::RegistryTable::Snapshot;

/// Where an instance is: one of the two.
struct Host {
  Address address = {};
  Name name = {};
  friend bool operator==(const Host&, const Host&) = default;
};

struct Target {
  const Host* host = nullptr;
  std::uint16_t port = 0;
  std::uint16_t weight = 0;
};

/// What one name has. Nothing is in a list twice.
struct Records {
  std::vector<const Host*> ipv4 = {};
  std::vector<const Host*> ipv6 = {};
  std::vector<const Host*> named = {};
  std::vector<Target> targets = {};
  /// An instance has a weight above 0, so only `targets` contains the instances of weight 0.
  bool has_weight = false;
};

/// Whether a critical instance is left out of the records of its tags although the service fails open.
using HasStrictTags = std::function<bool(const registry::Instance&)>;

/// The instances of a service that get calls, arranged so that a query costs only what its reply holds.
class ServiceRecords {
 public:
  /// `spellings`: the services whose names differ in letter case alone. Health is counted for each by itself.
  explicit ServiceRecords(const std::vector<Instances>& spellings, const HasStrictTags& has_strict_tags = {});
  ServiceRecords(const ServiceRecords&) = delete;
  ServiceRecords& operator=(const ServiceRecords&) = delete;

  /// Both take lower case; the empty tag stands for all instances. Returns: null if no listed instance has
  /// it.
  const Records* with_tag(std::string_view tag) const { return find(by_tag_, tag); }
  const Records* with_port(std::string_view name) const { return find(by_port_, name); }
  bool ignores_health() const { return ignores_health_; }

 private:
  using Index = std::map<std::string, Records, std::less<>>;

  static const Records* find(const Index& index, std::string_view key);
  /// `host` null: the instance gets no calls, and its names exist without it.
  void add(const registry::Instance& instance, const Host* host, bool is_in_tags = true);
  Records& records_of_tag(const std::string& tag);

  std::vector<Host> hosts_;  // never moved: records point at them
  Index by_tag_;
  Index by_port_;
  bool ignores_health_ = false;
};

/// By the service's name in lower case. Owners: the cache, and the queries that are being answered.
using Services = std::map<std::string, std::shared_ptr<const ServiceRecords>>;

/// Keeps the records of services that are asked for, until they change.
class RecordCache {
 public:
  /// A change of a service costs a pass over all its instances. With more than so many, it is paid once in
  /// kHoldTime at most.
  static constexpr std::size_t kLargeService = 1000;
  static constexpr milliseconds kHoldTime{1000};

  /// Returns: records that are to be used without asking whether the service has changed, or null.
  std::shared_ptr<const ServiceRecords> held(const std::string& service, Instant now) const;
  std::shared_ptr<const ServiceRecords> records_of(const std::string& service,
                                                   const std::vector<Instances>& spellings, Instant now,
                                                   const HasStrictTags& has_strict_tags = {});
  std::size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    std::vector<Instances::weak_type> sources = {};
    std::shared_ptr<const ServiceRecords> records = {};
    Instant held_until = {};
  };

  void drop_outdated(Instant now);

  std::map<std::string, Entry> entries_;
  Instant next_sweep_ = {};
};

}  // namespace holdfast::rpc::dns
