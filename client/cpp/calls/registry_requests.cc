#include "client/cpp/calls/registry_requests.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/instance_choice.h"
#include "client/cpp/calls/pages.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/checks/check_rules.h"
#include "client/cpp/client_impl.h"
#include "schema/instance.h"

namespace holdfast::sdk {

using session::Repeat;

namespace {

kj::Promise<Result<void>> without_value(kj::Promise<Result<std::uint64_t>> promise) {
  return promise.then([](Result<std::uint64_t> result) -> Result<void> {
    if (!result) {
      return fail(std::move(result.error()));
    }
    return {};
  });
}

}  // namespace

client::Instance instance_of(schema::Registry::Instance::Reader in) {
  auto instance = read_instance<client::Instance>(in);
  // What a newer service may say is nothing to send calls to.
  instance.health = std::min(instance.health, client::Health::kCritical);
  return instance;
}

kj::Promise<Result<Revision>> register_instance(Engine& engine, std::string service,
                                                client::Instance instance, LeaseId lease,
                                                Revision registered_at, Instant deadline, bool shared,
                                                std::uint64_t sequence) {
  Request about{"register \"" + service + "/" + instance.id + "\"", Repeat::kHarmless, deadline, bool(lease)};
  instance.lease = {lease.value()};
  return engine.caller().call<Revision>(
      std::move(about), [service = std::move(service), instance = std::move(instance), registered_at, shared,
                         sequence](const Attempt& attempt) {
        auto request = attempt.link.registry().registerRequest();
        attempt.fill(request.initCall());
        request.setService(as_text(service));
        write_instance(instance, request.initInstance());
        request.setRegisteredAt(registered_at.value());
        request.setWithoutLease(!instance.lease);
        request.setShared(shared);
        request.setSequence(sequence);
        return ask_for_outcome<Revision>(
            kj::mv(request), [](schema::Done::Reader done) { return Revision(done.getRevision()); });
      });
}

kj::Promise<Result<void>> deregister(Engine& engine, std::string service, std::string id, LeaseId lease,
                                     Instant deadline, std::uint64_t sequence,
                                     const client::EndReason& reason) {
  Request about{"deregister \"" + service + "/" + id + "\"", lease ? Repeat::kHarmless : Repeat::kNever,
                deadline, bool(lease)};
  auto send = [service = std::move(service), id = std::move(id), lease, sequence,
               reason](const Attempt& attempt) {
    auto request = attempt.link.registry().deregisterRequest();
    write_end_reason(reason, request);
    attempt.fill(request.initCall());
    request.setService(as_text(service));
    request.setId(as_text(id));
    request.setLease(lease.value());
    request.setSequence(sequence);
    bool may_be_done = attempt.repeated && lease;
    return ask_for_outcome<std::uint64_t>(kj::mv(request),
                                          [](schema::Done::Reader done) { return done.getRevision(); })
        .then([may_be_done](Result<std::uint64_t> result) -> Result<std::uint64_t> {
          bool gone = !result && (result.error().code == Errc::kServiceNotFound ||
                                  result.error().code == Errc::kInstanceNotFound ||
                                  result.error().code == Errc::kNotHolder);
          if (gone && may_be_done) {
            return 0;
          }
          return result;
        });
  };
  return without_value(engine.caller().call<std::uint64_t>(std::move(about), std::move(send)));
}

kj::Promise<Result<void>> mark_instance(Engine& engine, std::string service, std::string id,
                                        client::CheckResult result, LeaseId lease, Instant deadline,
                                        std::uint64_t sequence) {
  Request about{"mark \"" + service + "/" + id + "\"", lease ? Repeat::kHarmless : Repeat::kNever, deadline,
                bool(lease)};
  auto send = [service = std::move(service), id = std::move(id), result = std::move(result), lease,
               sequence](const Attempt& attempt) {
    auto request = attempt.link.registry().markRequest();
    attempt.fill(request.initCall());
    request.setService(as_text(service));
    request.setId(as_text(id));
    request.setHealth(static_cast<schema::Registry::Health>(result.health));
    request.setNote(as_text(result.note));
    request.setSequence(sequence);
    request.setLease(lease.value());
    return ask_for_outcome<std::uint64_t>(kj::mv(request),
                                          [](schema::Done::Reader done) { return done.getRevision(); });
  };
  return without_value(engine.caller().call<std::uint64_t>(std::move(about), std::move(send)));
}

kj::Promise<Result<std::vector<client::ServiceInfo>>> services(Engine& engine) {
  using Services = std::vector<client::ServiceInfo>;
  const auto ask = [](const Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.registry().servicesRequest();
    attempt.fill(request.initCall());
    return ask_for_page<Services>(kj::mv(request), cursor, [](schema::Registry::ServiceList::Reader list) {
      Services services;
      for (auto service : list.getServices()) {
        services.push_back({string_of(service.getName()), service.getInstances()});
      }
      return services;
    });
  };
  return read_pages<Services>(engine, {"list the services", ask, append_items});
}

kj::Promise<Result<std::vector<client::Instance>>> resolve(Engine& engine, std::string service,
                                                           client::ResolveOptions options) {
  using Instances = std::vector<client::Instance>;
  std::string what = "resolve \"" + service + "\"";
  // A member sorts only one page.
  auto sort_all = [zone = options.near](Result<Instances> found) {
    if (found) sort_nearest_first(*found, zone);
    return found;
  };
  auto ask = [service = std::move(service), options = std::move(options)](const Attempt& attempt,
                                                                          const std::string& cursor) {
    auto request = attempt.link.registry().resolveRequest();
    attempt.fill(request.initCall());
    request.setService(as_text(service));
    write_filter(options, request.initFilter());
    request.setSerializable(options.serializable);
    return ask_for_page<Instances>(kj::mv(request), cursor, [](schema::Registry::InstanceList::Reader list) {
      Instances instances;
      for (auto instance : list.getInstances()) {
        instances.push_back(instance_of(instance));
      }
      return instances;
    });
  };
  return read_pages<Instances>(engine, {std::move(what), std::move(ask), append_items})
      .then(std::move(sort_all));
}

namespace {

kj::Promise<Result<void>> set_maintenance(Engine& engine, std::string service, std::string id,
                                          bool maintenance, std::string reason) {
  Request about{"set maintenance mode for \"" + service + "/" + id + "\"", Repeat::kNever,
                engine.call_deadline(), false};
  auto send = [service = std::move(service), id = std::move(id), maintenance,
               reason = std::move(reason)](const Attempt& attempt) {
    auto request = attempt.link.registry().setMaintenanceRequest();
    attempt.fill(request.initCall());
    request.setService(as_text(service));
    request.setId(as_text(id));
    request.setMaintenance(maintenance);
    request.setReason(as_text(reason));
    return ask_for_outcome<std::uint64_t>(kj::mv(request),
                                          [](schema::Done::Reader done) { return done.getRevision(); });
  };
  return without_value(engine.caller().call<std::uint64_t>(std::move(about), std::move(send)));
}

kj::Promise<Result<void>> register_without_lease(Engine& engine, std::string service,
                                                 client::Instance instance) {
  return register_instance(engine, std::move(service), before_first_check(std::move(instance)), {}, {},
                           engine.call_deadline())
      .then([](Result<Revision> done) -> Result<void> {
        if (!done) return fail(std::move(done.error()));
        return {};
      });
}

}  // namespace

}  // namespace holdfast::sdk

namespace holdfast::client {

Result<void> Client::register_without_lease(std::string service, Instance instance) {
  return impl_->runtime->run<void>(
      [service = std::move(service), instance = std::move(instance)](sdk::Engine& engine) mutable {
        return sdk::register_without_lease(engine, std::move(service), std::move(instance));
      },
      holdfast::Errc::kUnknown);
}

Result<void> Client::mark(std::string_view service, std::string_view id, Health health, std::string note) {
  return impl_->runtime->run<void>(
      [service = std::string(service), id = std::string(id),
       result = CheckResult{health, std::move(note)}](sdk::Engine& engine) mutable {
        return sdk::mark_instance(engine, std::move(service), std::move(id), std::move(result), {},
                                  engine.call_deadline());
      },
      holdfast::Errc::kUnknown);
}

Result<void> Client::set_maintenance(std::string_view service, std::string_view id, bool maintenance,
                                     std::string_view reason) {
  return impl_->runtime->run<void>(
      [service = std::string(service), id = std::string(id), maintenance,
       reason = std::string(reason)](sdk::Engine& engine) mutable {
        return sdk::set_maintenance(engine, std::move(service), std::move(id), maintenance,
                                    std::move(reason));
      },
      holdfast::Errc::kUnknown);
}

}  // namespace holdfast::client
