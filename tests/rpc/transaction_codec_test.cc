#include "rpc/protocols/capnp/transaction_codec.h"

#include <capnp/message.h>

#include "base/limits.h"
#include "rpc/protocols/capnp/member_messages.h"
#include "tests/catch.h"

/// What a client may send that the library never does.
namespace holdfast::rpc {
namespace {

using Config = schema::Config;

/// Transactions in each other.
Config::Transaction::Builder nest(Config::Transaction::Builder outermost, std::size_t levels) {
  for (; levels > 1; --levels) outermost = outermost.initThen(1)[0].initTransaction();
  return outermost;
}

}  // namespace

TEST_CASE("a step or a comparison of a newer version is refused") {
  capnp::MallocMessageBuilder message;
  auto transaction = message.initRoot<Config::Transaction>();
  SECTION("a step") {
    auto step = transaction.initThen(1);
    // The union's number lies in the first word of a step.
    capnp::toAny(step[0]).getDataSection()[0] = 99;
    const auto read = read_transact(transaction);
    REQUIRE_FALSE(read);
    CHECK(read.error().code == Errc::kNotEnabled);
  }
  SECTION("a relation") {
    auto compare = transaction.initCompares(1)[0];
    compare.initRange().setBegin(capnp::Data::Reader(reinterpret_cast<const kj::byte*>("k"), 1));
    compare.setRelation(static_cast<Config::Relation>(300));
    const auto read = read_transact(transaction);
    REQUIRE(read);
    const auto valid = state::OperationTraits<state::Transaction>::validate(read->transaction);
    REQUIRE_FALSE(valid);
    CHECK(valid.error().code == Errc::kInvalidArgument);
  }
}

TEST_CASE("transactions are nested as deep as messages take them, there and back") {
  capnp::MallocMessageBuilder message;
  auto transaction = message.initRoot<Config::Transaction>();
  auto innermost = nest(transaction, limits::kMostTransactionNesting);
  auto get = innermost.initThen(1)[0].initGet();
  get.initRange().setBegin(capnp::Data::Reader(reinterpret_cast<const kj::byte*>("k"), 1));
  const auto deep = read_transact(transaction);
  REQUIRE(deep);
  // As another member reads it.
  const auto passed_on = decode_member_call(encode_member_call(*deep, {}));
  REQUIRE(passed_on);
  CHECK(passed_on->request);

  TransactionAnswer answer{Revision(2), true, {StepAnswer{}}};
  answer.steps[0].found.entries.push_back(config::KeyValue::put("k", "v", {Revision(2), Revision(2), 1}));
  for (std::size_t level = 1; level < limits::kMostTransactionNesting; ++level) {
    StepAnswer step;
    step.transaction.push_back(std::move(answer));
    answer = {Revision(2), true, {std::move(step)}};
  }
  const ApiMethod& method = method_for(*deep);
  CHECK(decode_member_answer(method, encode_member_answer(method, Answer(answer))).answer);

  innermost.initThen(1)[0].initTransaction();
  const auto too_deep = read_transact(transaction);
  REQUIRE_FALSE(too_deep);
  CHECK(too_deep.error().code == Errc::kLimitExceeded);
}

TEST_CASE("a list that claims to be far longer than its message is refused before it takes memory") {
  // A list of structs without any content: its elements take no bytes.
  capnp::MallocMessageBuilder message;
  auto transaction = message.initRoot<Config::Transaction>();
  auto any = capnp::toAny(transaction).getPointerSection();
  any[1].initAsListOfAnyStruct(0, 0, 1'000'000);
  const auto read = read_transact(transaction);
  REQUIRE_FALSE(read);
  CHECK(read.error().code == Errc::kLimitExceeded);
}

}  // namespace holdfast::rpc
