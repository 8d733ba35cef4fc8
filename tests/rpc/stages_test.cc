#include <string>

#include "rpc/request_traits.h"
#include "rpc/service_context.h"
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

  const state::Machine machine;
  CallOptions forwarded;
  forwarded.reach = Reach::kThisMember;
  for (const Request& request : {Request(put), Request(transact), Request(edit)}) {
    INFO(Methods::kNames[request.index()]);
    CHECK(check_on_arrival(machine, {.bytes = 11}, {}, request).has_value());
    CHECK_FALSE(check_on_arrival(machine, {.bytes = 10}, {}, request).has_value());
    CHECK(check_on_arrival(machine, {.bytes = 10}, forwarded, request).has_value());
  }
}

TEST_CASE("a transaction is routed as a read until it contains a write") {
  Transact transact;
  CHECK(is_read(transact));
  CHECK(answered_by(transact) == AnsweredBy::kAnyMember);
  CHECK_FALSE(is_ordered_write(transact));

  transact.transaction.otherwise = {state::PutStep()};
  CHECK_FALSE(is_read(transact));
  CHECK(answered_by(transact) == AnsweredBy::kLeader);
  CHECK(is_ordered_write(transact));
}

TEST_CASE("writes that wait or take several steps do not hold up their connection") {
  CHECK(is_ordered_write(config::Put()));
  CHECK(is_ordered_write(DeleteRange()));
  CHECK_FALSE(is_ordered_write(AcquireLock()));
  CHECK_FALSE(is_ordered_write(Compact()));
}

}  // namespace holdfast::rpc
