#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "registry/registry_table.h"
#include "rpc/method.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

template <>
struct Write<state::RegisterInstance> : DeclareWrite<"register_instance", state::RegisterInstance,
                                                     state::Done, Limits::kRequestSize, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  std::size_t content_bytes() const;
  void audit(AuditRecord& record) const;
};

template <>
struct Write<state::DeregisterInstance> : DeclareWrite<"deregister_instance", state::DeregisterInstance,
                                                       state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const { record.details().text("instance", request.id); }
};

template <>
struct Write<state::SetMaintenance>
    : DeclareWrite<"set_maintenance", state::SetMaintenance, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const { record.details().text("instance", request.id); }
};

template <>
struct Write<state::MarkInstance>
    : DeclareWrite<"mark_instance", state::MarkInstance, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const { record.details().text("instance", request.id); }
};

/// The listed instances of a service. An instance in maintenance is not counted under its health.
struct InstanceCounts {
  std::uint64_t instances = 0;
  std::uint64_t passing = 0;
  std::uint64_t warning = 0;
  std::uint64_t critical = 0;
  std::uint64_t maintenance = 0;
};
struct ServiceList {
  std::vector<std::pair<std::string, InstanceCounts>> services;
  Revision revision;
  PageEnd page = {};
  Revision changed = {};  ///< the revision at which the result last changed, or a later one
};
struct ListServices {
  bool serializable = false;
  std::optional<Page> page = {};
  std::string search = {};  ///< a part of the name, or of an instance's tag or address, in any letter case

  using Declaration = Declare<"list_services", ServiceList, Limits::kMessageSize, Filter::kInRead,
                              Has::kWaitsFor, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.login(); }
  node::Subject waits_for(SubjectStorage&) const { return {node::Subject::Kind::kServices}; }
  std::size_t cost() const { return kCostOfPage; }
  Result<ServiceList> read(const node::Node& node, const Gate& gate, UserId user) const;
};

/// Whether a `holdfast check` daemon holds the service's lock.
bool has_check_daemon(const node::Node& node, const std::string& service);

/// Every cause that keeps the instance in maintenance. Its node's maintenance comes last.
std::vector<registry::Maintenance> maintenances_of(const state::Machine& machine, const std::string& service,
                                                   const registry::Instance& instance);

/// The service under which Consul's API and DNS list the members.
constexpr std::string_view kMembersService = "consul";
/// The members with their names as IDs, at their client addresses. An unreachable member is critical.
std::vector<registry::Instance> member_instances(const node::Node& node);

struct InstanceList {
  std::vector<registry::Instance> instances;
  Revision revision;
  PageEnd page = {};
  std::optional<Routing> routing = {};
  Revision changed = {};                ///< see ServiceList
};
struct ResolveService {
  std::string service;
  registry::Filter filter;
  bool serializable = false;
  std::optional<Page> page = {};
  bool routable = false;  ///< only the instances that receive traffic

  using Declaration = Declare<"resolve_service", InstanceList, Limits::kMessageSize, Filter::kNone,
                              Has::kWaitsFor, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.names(How::kRead, What::kServices, service); }
  node::Subject waits_for(SubjectStorage&) const {
    return {node::Subject::Kind::kServices, nullptr, service};
  }
  std::size_t cost() const { return filter.id.empty() ? kCostOfPage : 1; }
  Result<InstanceList> read(const node::Node& node) const;
};

struct ListedInstances {
  /// By name. None is empty, and none is one that the caller may not read.
  std::vector<std::pair<std::string, registry::RegistryTable::Snapshot>> services;
  Revision revision;
  /// Whether an instance of a service was registered through Consul's API.
  std::function<bool(const std::string&, const registry::Instance&)> is_in_catalog = {};
};
/// For what a member answers in a form of its own: DNS, Prometheus's targets. Nothing is copied for it.
struct ListInstances {
  std::vector<std::string> services;  ///< empty: all
  /// Also those whose names differ in letter case. What the caller may not read is then left out, not
  /// refused. kMembersService is listed too.
  bool any_case = false;
  bool serializable = false;

  using Declaration = Declare<"list_instances", ListedInstances, Limits::kMessageSize, Filter::kAfterRead,
                              Has::kCost, Has::kAudit>;
  Route route() const { return Route::read(AnsweredBy::kThisMember, serializable); }
  void add_uses(Uses& uses) const;
  void audit(AuditRecord& record) const;
  std::size_t cost() const { return kCostOfPage; }
  Result<ListedInstances> read(const node::Node& node) const;
  static void filter(const node::Node& node, const Gate& gate, UserId user, ListedInstances& listed);
};

}  // namespace holdfast::rpc
