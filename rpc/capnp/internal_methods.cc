#include "rpc/capnp/method_codec.h"
#include "schema/member_call.capnp.h"

namespace holdfast::rpc {

namespace {

struct LeaseIdsMethod {
  using Params = schema::Internal::LeaseIdsParams;
  using Results = schema::Internal::LeaseIdsResults;
  using Request = ListLeaseIds;

  static ListLeaseIds read(Params::Reader) { return {}; }
  static void write(const ListLeaseIds&, Params::Builder) {}
  static void fill(const LeaseIds& ids, schema::Internal::LeaseIds::Builder ok) {
    auto leases = ok.initLeases(static_cast<unsigned>(ids.leases.size()));
    for (unsigned i = 0; i < leases.size(); ++i) leases.set(i, ids.leases[i].value());
  }
  static LeaseIds parse(schema::Internal::LeaseIds::Reader ok) {
    LeaseIds ids;
    for (const std::uint64_t lease : ok.getLeases()) ids.leases.emplace_back(lease);
    return ids;
  }
};

}  // namespace

std::vector<ApiMethod> internal_methods() {
  return {api_method<schema::Internal, LeaseIdsMethod>("leaseIds")};
}

}  // namespace holdfast::rpc
