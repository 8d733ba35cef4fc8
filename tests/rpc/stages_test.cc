#include <string>

#include "rpc/member_info.h"
#include "rpc/stages/validation.h"
#include "tests/catch.h"

namespace holdfast::rpc {

TEST_CASE("the size limit applies to every kind of key write, but not to a forwarded request") {
  const std::string key(11, 'k');
  config::Put put;
  put.key = key;
  state::PutStep step;
  step.key = key;
  Transact transact;
  transact.transaction.then = {step};
  state::EditKeys edit;
  edit.edits.emplace_back().key = key;

  CallOptions forwarded;
  forwarded.reach = Reach::kThisMember;
  for (const Request& request : {Request(put), Request(transact), Request(edit)}) {
    INFO(Methods::kNames[request.index()]);
    CHECK(check_on_arrival({.bytes = 11}, {}, request, route_of(request)).has_value());
    CHECK_FALSE(check_on_arrival({.bytes = 10}, {}, request, route_of(request)).has_value());
    CHECK(check_on_arrival({.bytes = 10}, forwarded, request, route_of(request)).has_value());
  }
}

TEST_CASE("a transaction is routed as a read until it contains a write") {
  Transact transact;
  CHECK(route_of(transact).is_read());
  CHECK(route_of(transact).answered_by == AnsweredBy::kAnyMember);
  CHECK_FALSE(route_of(transact).has(Route::kOrdered));

  transact.transaction.otherwise = {state::PutStep()};
  CHECK_FALSE(route_of(transact).is_read());
  CHECK(route_of(transact).answered_by == AnsweredBy::kLeader);
  CHECK(route_of(transact).has(Route::kOrdered));
}

TEST_CASE("writes that wait or take several steps do not hold up their connection") {
  CHECK(route_of(config::Put()).has(Route::kOrdered));
  CHECK(route_of(DeleteRange()).has(Route::kOrdered));
  CHECK_FALSE(route_of(AcquireLock()).has(Route::kOrdered));
  CHECK_FALSE(route_of(Compact()).has(Route::kOrdered));
}

namespace examples {

template <Limits kLimits, Filter kFilter = Filter::kNone, Has... kMembers>
struct Declared {
  using Declaration = Declare<"example", state::Done, kLimits, kFilter, kMembers...>;
};
struct Routed {
  Route route() const;
};
struct Permitted {
  void add_uses(Uses& uses) const;
};
struct Reading {
  Result<state::Done> read() const;
};
struct Starting {
  void start(Pending pending) const;
};
struct Validated {
  Result<void> validate() const;
};
template <typename... Parts>
struct Example : Parts... {};

struct WithLevel {
  std::uint16_t level_of_fields() const;
};
struct WithMisspelledLevel {
  std::uint16_t level_of_feilds() const;
};
template <typename Part, Has... kMembers>
constexpr bool kCompiles = CompleteMethod<
    Example<Declared<Limits::kMessageSize, Filter::kNone, kMembers...>, Routed, Permitted, Reading, Part>>;
template <Has... kMembers>
constexpr bool kEachMustBeDefined = (!kCompiles<WithLevel, Has::kLevelOfFields, kMembers> && ...);

}  // namespace examples

TEST_CASE("a method that omits a property which affects safety does not compile") {
  using namespace examples;
  using Plain = Declared<Limits::kMessageSize>;
  STATIC_REQUIRE(CompleteMethod<Example<Plain, Routed, Permitted, Reading>>);
  STATIC_REQUIRE_FALSE(CompleteMethod<Example<Plain, Permitted, Reading>>);
  STATIC_REQUIRE_FALSE(CompleteMethod<Example<Plain, Routed, Reading>>);
  STATIC_REQUIRE_FALSE(CompleteMethod<Example<Plain, Routed, Permitted>>);
  STATIC_REQUIRE_FALSE(CompleteMethod<Example<Plain, Routed, Permitted, Reading, Starting>>);

  STATIC_REQUIRE(
      CompleteMethod<Example<Declared<Limits::kValidated>, Routed, Permitted, Reading, Validated>>);
  STATIC_REQUIRE_FALSE(CompleteMethod<Example<Declared<Limits::kValidated>, Routed, Permitted, Reading>>);
  STATIC_REQUIRE_FALSE(CompleteMethod<Example<Plain, Routed, Permitted, Reading, Validated>>);
  STATIC_REQUIRE_FALSE(
      CompleteMethod<Example<Declared<Limits::kRequestSize>, Routed, Permitted, Starting, Validated>>);
  STATIC_REQUIRE_FALSE(
      CompleteMethod<
          Example<Declared<Limits::kMessageSize, Filter::kAfterRead>, Routed, Permitted, Reading>>);
}

TEST_CASE("a method with a misspelled or unannounced optional member does not compile") {
  using namespace examples;
  STATIC_REQUIRE(kCompiles<WithLevel, Has::kLevelOfFields>);
  STATIC_REQUIRE_FALSE(kCompiles<WithMisspelledLevel, Has::kLevelOfFields>);
  STATIC_REQUIRE_FALSE(kCompiles<WithLevel>);
  STATIC_REQUIRE(kEachMustBeDefined<Has::kWaitsFor, Has::kSetsChanged, Has::kFixedRevision, Has::kCost,
                                    Has::kCheckOperations, Has::kCredentials, Has::kPasswordUser,
                                    Has::kAuditCategory, Has::kAudit>);
}

}  // namespace holdfast::rpc
