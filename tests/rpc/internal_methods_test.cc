#include "schema/member_call.capnp.h"
#include "tests/catch.h"
#include "tests/rpc/cluster.h"

namespace holdfast::test {

TEST_CASE("a client cannot call an internal method on any capability") {
  Cluster cluster;
  schema::Holdfast::Client api = cluster.connect(cluster.leader());
  const auto is_unimplemented = [&cluster](capnp::Capability::Client capability) {
    auto response = capability.castAs<schema::Internal>().leaseIdsRequest().send();
    return cluster.wait(response.then(
        [](auto&&) { return false; },
        [](const kj::Exception& error) { return error.getType() == kj::Exception::Type::UNIMPLEMENTED; }));
  };
  CHECK(is_unimplemented(api));
  CHECK(is_unimplemented(api.leasesRequest().send().getLeases()));
  CHECK(is_unimplemented(api.hereRequest().send().getHoldfast().leasesRequest().send().getLeases()));
}

}  // namespace holdfast::test
