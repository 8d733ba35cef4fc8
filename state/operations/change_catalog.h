#pragma once

#include "registry/catalog/edits.h"
#include "state/feature_level.h"
#include "state/operations/operation.h"
#include "state/reply.h"

namespace holdfast::state {

struct Tables;

/// Changes nodes, services or checks. Sessions end in the same revision as the checks they depend on.
/// Requests name a service only by its ID, so the permission for that service is checked in apply().
struct ChangeCatalog {
  catalog::Edit edit;
};

template <>
struct OperationTraits<ChangeCatalog> {
  static std::uint16_t level_of(const ChangeCatalog&) { return level::kCatalog; }
  static Result<void> validate(const ChangeCatalog& change);
  static void add_uses(const ChangeCatalog& change, Uses& uses) {
    if (std::holds_alternative<catalog::ReportProbes>(change.edit)) return uses.cluster(How::kAdminister);
    // Only the service that a registration names. apply() checks the others.
    const auto* const added = std::get_if<catalog::Register>(&change.edit);
    if (added == nullptr || added->service.empty()) return uses.any_of(How::kWrite, What::kServices);
    uses.names(How::kWrite, What::kServices, added->service.front().name);
  }
  // Both are in state/catalog_codec.cc.
  static void encode(const ChangeCatalog& change, auto to);
  static bool is_in(auto from) { return from.isChangeCatalog(); }
  static Result<ChangeCatalog> decode(auto from, const Blob& bytes);
  static Reply apply(const ChangeCatalog& change, Tables& tables);
};

/// Grants a lease and records it as a session. The reply is LeaseGranted.
/// Errors: kInstanceNotFound if the node or a check is missing, or a check is critical.
struct CreateSession {
  catalog::Session session;
  milliseconds lease_ttl{0};
  /// Not empty: the node is the caller's own, and is created with this address if it does not exist.
  std::string agent_address = {};
};

template <>
struct OperationTraits<CreateSession> {
  static std::uint16_t level_of(const CreateSession&) { return level::kCatalog; }
  static Result<void> validate(const CreateSession& create);
  static void add_uses(const CreateSession&, Uses& uses) { uses.login(); }
  static void encode(const CreateSession& create, auto to);
  static bool is_in(auto from) { return from.isCreateSession(); }
  static Result<CreateSession> decode(auto from, const Blob& bytes);
  static Reply apply(const CreateSession& create, Tables& tables);
};

/// The estimated memory of the records in the request.
std::size_t memory_bytes(const catalog::Register& registration);

}  // namespace holdfast::state
