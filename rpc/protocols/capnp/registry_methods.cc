#include <string>

#include "base/limits.h"
#include "rpc/protocols/capnp/conversions.h"
#include "rpc/protocols/capnp/method_codec.h"
#include "rpc/protocols/capnp/watch_methods.h"
#include "schema/fields.h"
#include "schema/instance.h"
#include "schema/routing.h"

namespace holdfast::rpc {

namespace {

using Registry = schema::Registry;

/// Before the lists are walked: a few bytes can stand for millions of structs without a word in them.
/// Labels: schema::Registry::Instance or Filter.
template <typename Labels>
Result<void> check_counts(Labels labels) {
  if (labels.getTags().size() <= limits::kMaxTags &&
      labels.getMetadata().size() <= limits::kMaxMetadataPairs) {
    return {};
  }
  return fail(Errc::kLimitExceeded, "at most " + std::to_string(limits::kMaxTags) + " tags and " +
                                        std::to_string(limits::kMaxMetadataPairs) +
                                        " metadata pairs are allowed");
}

void write_checks(const std::vector<registry::NamedCheck>& checks, Registry::Instance::Builder instance) {
  auto out = instance.initChecks(static_cast<unsigned>(checks.size()));
  for (unsigned i = 0; i < out.size(); ++i) {
    out[i].setId(as_text(checks[i].id));
    out[i].setName(as_text(checks[i].name));
    out[i].setHealth(static_cast<Registry::Health>(checks[i].health));
    out[i].setOutput(as_text(checks[i].output));
    out[i].setOfNode(checks[i].is_of_node);
  }
}

struct RegisterMethod : Translation<&Registry::Client::registerRequest, state::RegisterInstance> {
  static Result<Request> read(Params::Reader params) {
    if (auto few = check_counts(params.getInstance()); !few) return fail(few.error());
    if (auto few = state::check_count("the instance", params.getInstance().getPorts().size(), "named ports",
                                      state::kMaxNamedPorts);
        !few) {
      return fail(few.error());
    }
    Request request{string_of(params.getService()),
                    read_instance<registry::Instance>(params.getInstance()),
                    Revision(params.getRegisteredAt()),
                    params.getWithoutLease(),
                    params.getShared(),
                    params.getSequence()};
    // What the tables add is theirs.
    request.instance.mod_revision = {};
    request.instance.since = {};
    request.instance.health_since = {};
    request.instance.removed = false;
    request.instance.has_passed = true;
    request.instance.unchecked = false;
    request.instance.workers = 0;
    request.instance.maintenances.clear();
    return request;
  }
  static void write(const Request& request, Params::Builder params) {
    params.setService(as_text(request.service));
    write_instance(request.instance, params.initInstance());
    params.setRegisteredAt(request.registered_at.value());
    params.setWithoutLease(request.is_without_lease);
    params.setShared(request.is_shared);
    params.setSequence(request.sequence);
  }
};

struct DeregisterMethod : Translation<&Registry::Client::deregisterRequest, state::DeregisterInstance> {
  static Request read(Params::Reader params) {
    return {string_of(params.getService()), string_of(params.getId()), LeaseId(params.getLease()),
            params.getSequence(), read_given_reason(params)};
  }
  static void write(const Request& request, Params::Builder params) {
    write_end_reason(request.reason, params);
    params.setService(as_text(request.service));
    params.setId(as_text(request.id));
    params.setLease(request.lease.value());
    params.setSequence(request.sequence);
  }
};

struct SetMaintenanceMethod : Translation<&Registry::Client::setMaintenanceRequest, state::SetMaintenance> {
  static Request read(Params::Reader params) {
    return {string_of(params.getService()), string_of(params.getId()), params.getMaintenance(),
            string_of(params.getReason())};
  }
  static void write(const Request& request, Params::Builder params) {
    params.setService(as_text(request.service));
    params.setId(as_text(request.id));
    params.setMaintenance(request.maintenance);
    params.setReason(as_text(request.reason));
  }
};

struct MarkMethod : Translation<&Registry::Client::markRequest, state::MarkInstance> {
  static Request read(Params::Reader params) {
    return {string_of(params.getService()),
            string_of(params.getId()),
            enum_of<registry::Health>(params.getHealth()),
            string_of(params.getNote()),
            LeaseId(params.getLease()),
            params.getSequence()};
  }
  static void write(const Request& request, Params::Builder params) {
    params.setService(as_text(request.service));
    params.setId(as_text(request.id));
    params.setHealth(static_cast<Registry::Health>(request.health));
    params.setNote(as_text(request.note));
    params.setLease(request.lease.value());
    params.setSequence(request.sequence);
  }
};

struct ServicesMethod : Translation<&Registry::Client::servicesRequest, ListServices> {
  static ListServices read(Params::Reader params) { return {.search = string_of(params.getSearch())}; }
  static void write(const ListServices& request, Params::Builder params) {
    params.setSearch(as_text(request.search));
  }
  static void fill(const ServiceList& list, Registry::ServiceList::Builder ok) {
    ok.setRevision(list.revision.value());
    auto out = ok.initServices(static_cast<unsigned>(list.services.size()));
    for (unsigned i = 0; i < out.size(); ++i) {
      const auto& [name, counts] = list.services[i];
      out[i].setName(as_text(name));
      out[i].setInstances(counts.instances);
      out[i].setPassing(counts.passing);
      out[i].setWarning(counts.warning);
      out[i].setCritical(counts.critical);
      out[i].setMaintenance(counts.maintenance);
    }
  }
  static ServiceList parse(Registry::ServiceList::Reader ok) {
    ServiceList list{{}, Revision(ok.getRevision())};
    for (const auto service : ok.getServices()) {
      list.services.emplace_back(
          string_of(service.getName()),
          InstanceCounts{service.getInstances(), service.getPassing(), service.getWarning(),
                         service.getCritical(), service.getMaintenance()});
    }
    return list;
  }
};

struct ResolveMethod : Translation<&Registry::Client::resolveRequest, ResolveService> {
  static Result<ResolveService> read(Params::Reader params) {
    const auto in = params.getFilter();
    if (auto few = check_counts(in); !few) return fail(few.error());
    if (auto few = state::check_count("the filter", in.getHealth().size(), "health states", limits::kMaxTags);
        !few) {
      return fail(few.error());
    }
    return ResolveService{.service = string_of(params.getService()),
                          .filter = read_filter<registry::Filter>(in),
                          .routable = params.getRoutable()};
  }
  static void write(const ResolveService& request, Params::Builder params) {
    params.setService(as_text(request.service));
    params.setRoutable(request.routable);
    write_filter(request.filter, params.initFilter());
  }
  static void fill(const InstanceList& list, Registry::InstanceList::Builder ok) {
    ok.setRevision(list.revision.value());
    ok.setRouting(routing_to_wire(list.routing));
    auto out = ok.initInstances(static_cast<unsigned>(list.instances.size()));
    for (unsigned i = 0; i < out.size(); ++i) {
      write_instance(list.instances[i], out[i]);
      if (!list.instances[i].checks.empty()) write_checks(list.instances[i].checks, out[i]);
    }
  }
  static InstanceList parse(Registry::InstanceList::Reader ok) {
    InstanceList list{{}, Revision(ok.getRevision()), {}, routing_from_wire(ok.getRouting())};
    for (const auto instance : ok.getInstances()) {
      auto& checks = list.instances.emplace_back(read_instance<registry::Instance>(instance)).checks;
      for (const auto in : instance.getChecks()) {
        checks.push_back({string_of(in.getId()), string_of(in.getName()),
                          enum_of<registry::Health>(in.getHealth()), string_of(in.getOutput()),
                          in.getOfNode()});
      }
    }
    return list;
  }
};

}  // namespace

std::vector<ApiMethod> registry_methods() {
  return {api_method<Registry, RegisterMethod>("register"),
          api_method<Registry, DeregisterMethod>("deregister"),
          api_method<Registry, SetMaintenanceMethod>("setMaintenance"),
          api_method<Registry, MarkMethod>("mark"),
          api_method<Registry, ServicesMethod>("services"),
          api_method<Registry, ResolveMethod>("resolve"),
          local_method<Registry>("watch", watch_registry)};
}

}  // namespace holdfast::rpc
