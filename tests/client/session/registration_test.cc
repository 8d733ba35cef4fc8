#include "client/cpp/session/registration.h"

#include <memory>

#include "tests/catch.h"

namespace holdfast::session {
namespace {

using State = Registration::State;
using Write = Registration::Write;

Registration registered(bool registers_again = true) {
  Registration registration(registers_again);
  registration.use(std::make_shared<Lease>(LeaseId(1), milliseconds(1000), Instant()));
  registration.succeeded(registration.begin(Write::kRegistration), Revision(9));
  return registration;
}

TEST_CASE("a health report stays due until a request has carried it") {
  Registration registration = registered();
  registration.require(Write::kHealth);
  const Registration::Request first = registration.begin(Write::kHealth);
  CHECK(registration.due() == Write::kNone);
  registration.failed(first, Errc::kUnknown);
  CHECK(registration.due() == Write::kHealth);
  const Registration::Request second = registration.begin(Write::kHealth);
  CHECK(second.sequence > first.sequence);
  registration.require(Write::kHealth);
  registration.succeeded(second, {});
  CHECK(registration.due() == Write::kHealth);
}

TEST_CASE("a restore makes the registration due again, even if a loss would be final") {
  Registration registration = registered(GENERATE(false, true));
  registration.renewed({.is_outdated = true});
  CHECK(registration.state() == State::kRegistered);
  CHECK(registration.due() == Write::kRegistration);
}

TEST_CASE("a missing instance returns unless an operator has deregistered it") {
  Registration registration = registered();
  registration.renewed({.is_instance_missing = true});
  const Registration::Request request = registration.begin(registration.due());
  CHECK(request.registered_at == Revision(9));
  SECTION("deregistered") {
    registration.failed(request, Errc::kInstanceNotFound);
    registration.renewed({.is_instance_missing = true});
    CHECK(registration.due() == Write::kNone);
  }
  SECTION("replaced") {
    registration.failed(request, Errc::kNotHolder);
    CHECK(registration.due() == Write::kNone);
    registration.renewed({});
    CHECK(registration.due() == Write::kRegistration);
  }
}

}  // namespace
}  // namespace holdfast::session
