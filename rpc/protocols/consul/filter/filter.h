#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "base/result.h"
#include "registry/catalog/records.h"

namespace holdfast::rpc::consul {

namespace filtering {
struct Expression;
}

/// The kind of item that an endpoint lists. It determines the valid selectors.
enum class FilterShape : std::uint8_t {
  kAgentService,  ///< agent/services
  kCheck,         ///< agent/checks, health/checks, health/node and health/state
  kNode,          ///< catalog/nodes
  kNodeService,   ///< the services of catalog/node
  kCatalogEntry,  ///< catalog/service and catalog/services
  kHealthEntry,   ///< health/service
};

/// One item of a list.
struct FilterSubject {
  std::string_view datacenter;
  const catalog::Node* node = nullptr;        ///< always set
  const catalog::Service* service = nullptr;  ///< null for kNode, and for a node's own check
  const catalog::Check* check = nullptr;      ///< only for kCheck
  std::span<const catalog::Shared<catalog::Check>> node_checks = {};     ///< only for kHealthEntry
  std::span<const catalog::Shared<catalog::Check>> service_checks = {};  ///< only for kHealthEntry
};

/// The value of `?filter=`. See docs/compatibility/consul.md#filters.
/// A filter that is default-constructed or parsed from "" matches everything.
class Filter {
 public:
  /// Errors: kInvalidArgument, with a message for the client.
  static Result<Filter> parse(std::string_view text, FilterShape shape);

  bool is_empty() const { return root_ == nullptr; }
  /// Adds to `work` about one unit per byte compared or scanned, so that the caller can end its turn on the
  /// event loop. For a regular expression, the units are scaled by its program size.
  /// Requires: `subject` has the shape that was given to parse().
  bool matches(const FilterSubject& subject, std::size_t& work) const;

 private:
  std::shared_ptr<const filtering::Expression> root_;  ///< Owners: the copies of this filter.
};

}  // namespace holdfast::rpc::consul
