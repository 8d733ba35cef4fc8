#include "rpc/protocols/capnp/api_service.h"

#include <map>
#include <utility>

#include "net/capnp/compatibility.h"
#include "rpc/protocols/capnp/api_call.h"
#include "schema/method.h"

namespace holdfast::rpc {

namespace {

template <typename Interface>
typename Interface::Client service(ClientConnection& connection, Reach reach) {
  return capnp::Capability::Client(
             kj::heap<ApiService>(kj::addRef(connection), capnp::typeId<Interface>(), reach))
      .castAs<Interface>();
}

class Bootstrap final : public schema::Holdfast::Server {
 public:
  Bootstrap(kj::Own<ClientConnection> connection, Reach reach)
      : connection_(kj::mv(connection)), reach_(reach) {}

 private:
  // The RPC system can keep these results until the connection ends, and their default size is 8 KiB.
  static constexpr capnp::MessageSize kOneCapability{4, 1};

  kj::Promise<void> leases(LeasesContext context) override {
    context.getResults(kOneCapability).setLeases(service<schema::Leases>(*connection_, reach_));
    return kj::READY_NOW;
  }
  kj::Promise<void> config(ConfigContext context) override {
    context.getResults(kOneCapability).setConfig(service<schema::Config>(*connection_, reach_));
    return kj::READY_NOW;
  }
  kj::Promise<void> registry(RegistryContext context) override {
    context.getResults(kOneCapability).setRegistry(service<schema::Registry>(*connection_, reach_));
    return kj::READY_NOW;
  }
  kj::Promise<void> locks(LocksContext context) override {
    context.getResults(kOneCapability).setLocks(service<schema::Locks>(*connection_, reach_));
    return kj::READY_NOW;
  }
  kj::Promise<void> cluster(ClusterContext context) override {
    context.getResults(kOneCapability).setCluster(service<schema::Cluster>(*connection_, reach_));
    return kj::READY_NOW;
  }
  kj::Promise<void> auth(AuthContext context) override {
    context.getResults(kOneCapability).setAuth(service<schema::Auth>(*connection_, reach_));
    return kj::READY_NOW;
  }
  kj::Promise<void> events(EventsContext context) override {
    context.getResults(kOneCapability).setEvents(service<schema::Events>(*connection_, reach_));
    return kj::READY_NOW;
  }
  kj::Promise<void> here(HereContext context) override {
    context.getResults(kOneCapability)
        .setHoldfast(kj::heap<Bootstrap>(kj::addRef(*connection_), Reach::kThisMember));
    return kj::READY_NOW;
  }

  kj::Own<ClientConnection> connection_;
  const Reach reach_;
};

/// The interfaces of the services, by the bootstrap's method that returns each.
const std::map<std::uint16_t, std::uint64_t>& interfaces() {
  using schema::Holdfast;
  static const std::map<std::uint16_t, std::uint64_t> all{
      {schema::method_number<Holdfast>("leases"), capnp::typeId<schema::Leases>()},
      {schema::method_number<Holdfast>("config"), capnp::typeId<schema::Config>()},
      {schema::method_number<Holdfast>("registry"), capnp::typeId<schema::Registry>()},
      {schema::method_number<Holdfast>("locks"), capnp::typeId<schema::Locks>()},
      {schema::method_number<Holdfast>("cluster"), capnp::typeId<schema::Cluster>()},
      {schema::method_number<Holdfast>("auth"), capnp::typeId<schema::Auth>()},
      {schema::method_number<Holdfast>("events"), capnp::typeId<schema::Events>()}};
  return all;
}

/// For the calls that reach the services past the RPC system.
class DirectServices final : public net::Services {
 public:
  explicit DirectServices(kj::Own<ClientConnection> connection) : connection_(kj::mv(connection)) {}

  std::uint64_t bootstrap_interface() const override { return capnp::typeId<schema::Holdfast>(); }
  kj::Maybe<Service> service(std::uint16_t method) override {
    const auto found = interfaces().find(method);
    if (found == interfaces().end()) return nullptr;
    return Service(kj::heap<ApiService>(kj::addRef(*connection_), found->second, Reach::kCluster));
  }
  kj::Promise<void> dispatch(capnp::Capability::Server& service, std::uint64_t interface_id,
                             std::uint16_t method, capnp::CallContextHook& context,
                             net::DirectCall& call) override {
    return static_cast<ApiService&>(service).dispatch_direct(interface_id, method, RawContext(context), call);
  }

 private:
  kj::Own<ClientConnection> connection_;
};

}  // namespace

capnp::Capability::Server::DispatchCallResult ApiService::dispatchCall(std::uint64_t interface_id,
                                                                       std::uint16_t method,
                                                                       RawContext context) {
  return net::allow_cancellation(context, {dispatch(interface_id, method, context, nullptr), false});
}

kj::Promise<void> ApiService::dispatch_direct(std::uint64_t interface_id, std::uint16_t method,
                                              RawContext context, net::DirectCall& direct) {
  return dispatch(interface_id, method, context, &direct);
}

kj::Promise<void> ApiService::dispatch(std::uint64_t interface_id, std::uint16_t number, RawContext context,
                                       net::DirectCall* direct) {
  const ApiMethod* const method = interface_id == interface_id_ ? find_method(interface_id, number) : nullptr;
  if (!method) return KJ_EXCEPTION(UNIMPLEMENTED, "this version has no such method", interface_id, number);
  return answer(*connection_, reach_, *method, context, direct);
}

net::Offer offer_api(kj::Own<ClientConnection> connection) {
  schema::Holdfast::Client bootstrap(kj::heap<Bootstrap>(kj::addRef(*connection), Reach::kCluster));
  return {kj::mv(bootstrap), kj::Own<net::Services>(kj::heap<DirectServices>(kj::mv(connection)))};
}

}  // namespace holdfast::rpc
