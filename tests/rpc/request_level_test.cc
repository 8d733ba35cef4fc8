#include "rpc/methods.h"
#include "state/feature_level.h"
#include "tests/catch.h"

namespace holdfast::test {

TEST_CASE("a request needs the level of the newest field that it sets") {
  rpc::AcquireLock acquire;
  acquire.acquire.terms.around = acquire.acquire.terms.inside = {LeaseId(1)};
  CHECK(rpc::required_level(acquire) == state::level::kFirst);
  acquire.acquire.terms.once = "nightly";
  CHECK(rpc::required_level(acquire) == state::level::kLockModes);
  acquire.acquire.terms.at_least = milliseconds(1);
  CHECK(rpc::required_level(acquire) == state::level::kLockNesting);
  acquire.acquire.terms.keep = milliseconds(1000);
  CHECK(rpc::required_level(acquire) == state::level::kCleanup);
  acquire.acquire.terms.defers_run = true;
  CHECK(rpc::required_level(acquire) == state::level::kDeferredRuns);
  acquire.acquire.terms = {.at_most = milliseconds(1)};
  CHECK(rpc::required_level(acquire) == state::level::kMaximumHold);
  CHECK(rpc::required_level(lock::StartRun{"job", Token(1)}) == state::level::kDeferredRuns);

  state::RevokeToken revoke;
  CHECK(rpc::required_level(revoke) == state::level::kTokenRotation);
  revoke.may_have_ended = true;
  CHECK(rpc::required_level(revoke) == state::level::kRevocations);

  state::ReleaseLock release;
  CHECK(rpc::required_level(release) == state::level::kFirst);
  release.successor = "b";
  CHECK(rpc::required_level(release) == state::level::kLockModes);

  rpc::ResolveService resolve;
  CHECK(rpc::required_level(resolve) == state::level::kFirst);
  resolve.filter.zone = "eu";
  CHECK(rpc::required_level(resolve) == state::level::kHealth);
  resolve.routable = true;
  CHECK(rpc::required_level(resolve) == state::level::kRouting);

  rpc::GetRange get;
  CHECK(rpc::required_level(get) == state::level::kFirst);
  get.revision = Revision(3);
  CHECK(rpc::required_level(get) == state::level::kSecondRelease);

  state::PutStep put;
  rpc::Transact transact;
  transact.transaction.then = {put};
  CHECK(rpc::required_level(transact) == state::level::kFirst);
  put.flags = 0;
  transact.transaction.otherwise = {state::Transaction{{}, {put}, {}}};
  CHECK(rpc::required_level(transact) == state::level::kCatalog);
}

}  // namespace holdfast::test
