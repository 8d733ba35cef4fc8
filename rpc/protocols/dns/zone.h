#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "rpc/protocols/dns/message.h"
#include "rpc/protocols/dns/service_records.h"

namespace holdfast::rpc::dns {

constexpr ExtendedError kNotCaughtUp{ExtendedError::Kind::kNotReady,
                                     "this member has not caught up with its cluster"};

/// What a name in the domain asks for.
struct Subject {
  /// One way to read it, in lower case. Dots in the names of services and tags allow several.
  struct Reading {
    std::string service = {};
    std::string tag = {};   ///< empty: any
    std::string port = {};  ///< a named one; empty: the instance's own
  };

  std::vector<Reading> readings = {};   ///< the first that exists counts
  std::vector<Address> addresses = {};  ///< of HEX.addr.DOMAIN, or of a host name outside the domain
  bool is_srv_style = false;            ///< like _db._tcp.service.DOMAIN
  std::string node = {};                ///< of NODE.node.DOMAIN, in lower case; the caller looks it up
  bool is_apex = false;
  bool has_names_below = false;  ///< or may have: it exists without records. Ref: RFC 8020
};

/// The state of one query while its aliases are followed.
struct Resolution {
  Query query = {};
  Address asked_at = {};  ///< this member's address, which stands for the domain's name server
  bool is_stale = false;  ///< the member has not caught up, so a name that it does not know may exist

  std::vector<Name> aliases = {};  ///< the targets of the CNAME records so far
  bool alias_ignores_health = false;
  Subject subject = {};    ///< of the last alias, or of the queried name if there is none
  Services services = {};  ///< those of the subject's readings that exist
};

/// The names of the domain, and their records: docs/guides/dns-and-prometheus.md. Pure.
class Zone {
 public:
  /// As text, so that the longest name that is made here fits.
  static constexpr std::size_t kMaxDomainBytes = 200;

  static constexpr std::size_t kMaxAliases = 8;

  struct Settings {
    Name domain = {};  ///< from parse_host_name()
    std::chrono::seconds ttl = {};
    /// Above zero, an A or AAAA response is a random subset of at most this size, and is not truncated.
    std::size_t max_addresses = 0;
  };

  /// What the caller of follow_alias() must do next.
  enum class Next {
    kAnswer,
    kListServices,  ///< fill in `services`, and call follow_alias() again
    kLookUpHost,    ///< put the addresses of the last alias into `subject.addresses`, and call answer()
  };

  /// `seed`: for the order of records.
  Zone(Settings settings, std::uint64_t seed);

  /// Returns: nothing for a name outside the domain.
  std::optional<Subject> subject_of(const Name& name) const;
  /// Whether the domain is Consul's.
  bool is_consul() const { return settings_.domain == std::string_view("\6consul\0", 8); }
  /// If the subject is an alias, chooses one of its host names and makes that name the subject.
  Next follow_alias(Resolution& resolution);
  std::string answer(const Resolution& resolution);

 private:
  /// These return whether the name has records of the type.
  bool add_records(Reply& reply, Type type, const Records& records);
  bool add_apex(Reply& reply, Type type, const Address& asked_at) const;

  void add_aliases(Reply& reply, const Resolution& resolution, const Records* target);
  void add_addresses(Reply& reply, const std::vector<const Host*>& hosts);
  void add_targets(Reply& reply, const std::vector<Target>& targets);
  /// "0a000105.addr.DOMAIN"
  Name name_of(const Address& address) const;

  const Settings settings_;
  Random random_;
};

}  // namespace holdfast::rpc::dns
