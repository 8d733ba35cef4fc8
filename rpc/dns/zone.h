#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "rpc/dns/message.h"
#include "rpc/dns/service_records.h"

namespace holdfast::rpc::dns {

/// What a name in the domain asks for.
struct Subject {
  /// One way to read it, in lower case. Dots in the names of services and tags allow several.
  struct Reading {
    std::string service = {};
    std::string tag = {};   ///< empty: any
    std::string port = {};  ///< a named one; empty: the instance's own
  };

  std::vector<Reading> readings = {};  ///< the first that exists counts
  Address address = {};                ///< of HEX.addr.DOMAIN
  bool is_apex = false;
  bool has_names_below = false;  ///< or may have: it exists without records. Ref: RFC 8020
};

/// The names of the domain, and their records: docs/DNS.md. Pure.
class Zone {
 public:
  /// As text, so that the longest name that is made here fits.
  static constexpr std::size_t kMaxDomainBytes = 200;

  /// `domain`: from parse_host_name(). `seed`: for the order of records.
  Zone(Name domain, std::uint64_t seed);

  /// Returns: nothing for a name outside the domain.
  std::optional<Subject> subject_of(const Name& name) const;
  /// `services`: those of the subject's readings that exist. `asked_at`: this member's address, which stands
  /// for the domain's name server.
  std::string answer(const Query& query, const Subject& subject, const Services& services,
                     const Address& asked_at);

 private:
  /// These return whether the name has records of the type.
  bool add_records(Reply& reply, Type type, const Records& records);
  bool add_apex(Reply& reply, Type type, const Address& asked_at) const;

  void add_targets(Reply& reply, const std::vector<Target>& targets);
  /// "0a000105.addr.DOMAIN"
  Name name_of(const Address& address) const;

  const Name domain_;
  Random random_;
};

}  // namespace holdfast::rpc::dns
