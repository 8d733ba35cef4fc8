#include "tests/catch.h"
#include "tests/state/cluster_of_one.h"

/// An owner whose registration ended without its doing registers again by itself, and names the earlier one.
namespace holdfast::state {
namespace {

struct Registered : ClusterOfOne {
  LeaseId owner;
  Revision registered;

  explicit Registered(std::uint16_t level = level::kThirdRelease) {
    apply(RaiseFeatureLevel{level});
    owner = grant();
    registered = revision_of(register_instance("web", "web-1", owner));
  }
  Applied again(LeaseId lease) {
    RegisterInstance wish{"web", {}, registered};
    wish.instance.id = "web-1";
    wish.instance.lease = lease;
    return apply(wish);
  }
  LeaseId listed() const {
    const registry::Instance* found = machine.registry().find("web", "web-1");
    return found ? found->lease : LeaseId();
  }
};

}  // namespace

TEST_CASE("after a lost lease an owner registers again") {
  Registered web;
  web.apply(RevokeLease{web.owner});
  const LeaseId next = web.grant();
  CHECK(web.again(next).reply);
  CHECK(web.listed() == next);
}

TEST_CASE(
    "an instance that an operator deregistered does not come back by itself, but when it is started again") {
  Registered web;
  web.apply(DeregisterInstance{"web", "web-1", {}});
  CHECK(code_of(web.again(web.owner)) == Errc::kInstanceNotFound);
  web.apply(RevokeLease{web.owner});
  CHECK(code_of(web.again(web.grant())) == Errc::kInstanceNotFound);
  CHECK_FALSE(web.listed());

  const LeaseId started = web.grant();
  web.registered = revision_of(web.register_instance("web", "web-1", started));
  web.apply(RevokeLease{started});
  CHECK(web.again(web.grant()).reply);
}

TEST_CASE("an owner takes its place back once the one that had it is gone") {
  Registered web;
  const LeaseId other = web.grant();
  web.register_instance("web", "web-1", other);
  CHECK(code_of(web.again(web.owner)) == Errc::kNotHolder);
  CHECK(web.listed() == other);
  web.apply(DeregisterInstance{"web", "web-1", other});
  CHECK(web.again(web.owner).reply);
  CHECK(web.listed() == web.owner);
}

TEST_CASE("below the third release's level nobody may name an earlier registration") {
  Registered web(level::kSecondRelease);
  web.apply(DeregisterInstance{"web", "web-1", {}});
  CHECK(code_of(web.again(web.owner)) == Errc::kNotEnabled);
  CHECK(web.register_instance("web", "web-1", web.owner).reply);
  CHECK(web.machine.registry().marks().departures().empty());
}

}  // namespace holdfast::state
