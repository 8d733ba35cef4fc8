#pragma once

#include <string>
#include <variant>
#include <vector>

#include "registry/catalog/records.h"

/// The changes that clients and members can request of the catalog.
namespace holdfast::catalog {

/// Adds or replaces a service and checks on a node, and creates the node if necessary. A check that exists
/// keeps its status and output, unless it is Check::Kind::kManual. A manual check never replaces another
/// kind. An agent's registration of an instance that another agent has registered updates that record.
/// Errors: kInstanceNotFound if a check names a service that does not exist; kLimitExceeded; kNotHolder if an
/// agent would replace a passing service that has another address.
struct Register {
  Node node;
  std::vector<Service> service = {};  ///< none or one
  std::vector<Check> checks = {};
  bool replaces_checks = false;  ///< removes the service's other checks
};

/// Removes a service with its checks, or one check, or the whole node if both IDs are empty. Idempotent.
/// Errors: kInstanceNotFound if an agent names an ID that only other nodes have.
struct Deregister {
  std::string node;
  std::string service_id = {};
  std::string check_id = {};
  bool is_from_agent = false;  ///< the caller did not choose the node
};

/// Sets the status of a TTL check and restarts its TTL.
/// Errors: kInstanceNotFound if there is no such check; kNotHolder if it has no TTL.
struct ReportTtl {
  Key check;
  Health status = Health::kPassing;
  std::string output = {};
};

/// Adds or removes the maintenance check of a service, or of the node if `service_id` is empty.
/// Errors: kInstanceNotFound; kNotHolder if only an operator's flag keeps the service in maintenance.
struct Maintain {
  Node node;
  std::string service_id = {};
  bool is_enabled = false;
  std::string reason = {};
};

struct ProbeResult {
  Key check;
  /// Check::revisions.modified when the run started. The result is ignored if the check has changed since.
  Revision modified;
  Health status = Health::kCritical;
  std::string output = {};
  /// Nonzero if the target did not respond: the time until Check::unreachable_at.
  milliseconds unlist_after{0};
};

/// Records the results of checks that members ran. Only members propose it.
struct ReportProbes {
  static constexpr std::size_t kMaxResults = 256;
  std::vector<ProbeResult> results;
};

using Edit = std::variant<Register, Deregister, ReportTtl, Maintain, ReportProbes>;

}  // namespace holdfast::catalog
