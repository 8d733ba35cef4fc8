#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "registry/registry_table.h"

namespace holdfast::rpc {

struct ServiceContext;

struct ServiceList {
  std::vector<std::pair<std::string, std::uint64_t>> services;  ///< with the number of their instances
  Revision revision;
};
struct ListServices {
  bool serializable = false;

  Result<ServiceList> look(ServiceContext& context) const;
};

struct InstanceList {
  std::vector<registry::Instance> instances;
  Revision revision;
};
struct ResolveService {
  std::string service;
  registry::Filter filter;
  bool serializable = false;

  Result<InstanceList> look(ServiceContext& context) const;
};

struct ListedInstances {
  /// By name. None is empty, and none is one that the caller may not read.
  std::vector<std::pair<std::string, registry::RegistryTable::Snapshot>> services;
  Revision revision;
};
/// For what a member answers in a form of its own: DNS, Prometheus's targets. Nothing is copied for it.
struct ListInstances {
  std::vector<std::string> services;  ///< empty: all
  /// Also those whose names differ in letter case. What the caller may not read is then left out, not
  /// refused.
  bool any_case = false;
  bool serializable = false;

  Result<ListedInstances> look(ServiceContext& context) const;
};

}  // namespace holdfast::rpc
