#pragma once

#include <compare>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/render/field.h"
#include "cli/render/source.h"
#include "holdfast/types.h"

/// The data that a source needs from the cluster, and the fields that it provides:
/// docs/guides/templates.md.
namespace holdfast::cli {

/// One thing to read from the cluster and to watch.
struct Query {
  enum class Kind { kRoutableInstances, kListedInstances, kServiceNames, kKey, kPrefix };
  Kind kind = Kind::kKey;
  std::string name = {};
  friend std::strong_ordering operator<=>(const Query&, const Query&) = default;
};
using Queries = std::set<Query>;

struct ServiceAnswer {
  std::vector<client::Instance> routable = {};
  /// In any state of health. Filled for kListedInstances, and for all services by kServiceNames.
  std::vector<client::Instance> listed = {};
};

struct Answers {
  Queries queries = {};  ///< the queries that were answered
  std::set<std::string> service_names = {};
  std::map<std::string, ServiceAnswer> services = {};
  std::map<std::string, std::string> keys = {};  ///< all of one revision
};

/// Messages about instances that were left out, and about misleading conditions.
using Warnings = std::set<std::string>;

/// The queries that value_of() needs. For `services` they depend on the names that `answers` has so far.
Queries queries_of(const Source& source, const Answers& answers);
/// Requires: `source` is not a test, and a computed name is already in `source.name`.
Field value_of(const Source& source, const Answers& answers, Warnings& warnings);
/// A value with one item in each list, and therefore with every name that the source's section can use.
Field sample_of(const Source& source);

}  // namespace holdfast::cli
