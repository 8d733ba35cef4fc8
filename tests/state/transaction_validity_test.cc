#include "base/limits.h"
#include "base/random.h"
#include "state/command.h"
#include "tests/catch.h"

namespace holdfast::state {
namespace {

using config::KeyRange;

PutStep put(const std::string& key, const std::string& value = "v") {
  return {key, Blob(value), {}, false, false};
}
DeleteStep remove(const KeyRange& range) { return {range}; }

/// The error's code; none if it is valid.
std::optional<Errc> refusal(const Transaction& transaction) {
  const auto valid = validate(transaction);
  if (valid) return std::nullopt;
  return valid.error().code;
}
/// As the first steps, and as the others.
std::optional<Errc> refusal(const std::vector<Step>& steps) {
  const auto code = refusal(Transaction{{}, steps, {}});
  CHECK(refusal(Transaction{{}, {}, steps}) == code);
  CHECK(refusal(Transaction{{}, {Transaction{{}, {}, steps}}, {}}) == code);
  return code;
}

Transaction nested(std::size_t depth) {
  Transaction transaction{{Compare{KeyRange::one("a"), {}, {}, 1, Blob("v")}}, {put("deep")}, {ReadStep{}}};
  for (std::size_t i = 1; i < depth; ++i) transaction = Transaction{{}, {}, {std::move(transaction)}};
  return transaction;
}

/// Steps of few keys, in few transactions.
std::vector<Step> any_steps(Random& random, int depth) {
  std::vector<Step> steps;
  const auto any_key = [&] { return std::string(1, static_cast<char>('a' + random.below(12))); };
  for (std::uint64_t i = random.below(4); i > 0; --i) {
    if (depth > 0 && random.chance(35)) {
      steps.emplace_back(Transaction{{}, any_steps(random, depth - 1), any_steps(random, depth - 1)});
    } else if (random.chance(50)) {
      steps.emplace_back(put(any_key()));
    } else {
      steps.emplace_back(
          remove(random.chance(70) ? KeyRange::one(any_key()) : KeyRange{any_key(), any_key()}));
    }
  }
  return steps;
}

/// A step, and how it is reached: at each level the branch and the place in it.
struct Place {
  std::vector<std::pair<bool, std::size_t>> path;
  const Step* step = nullptr;
};
void list_steps(const Transaction& transaction, const Place& from, std::vector<Place>& places) {
  for (const bool then : {true, false}) {
    const std::vector<Step>& steps = branch(transaction, then);
    for (std::size_t i = 0; i < steps.size(); ++i) {
      Place place = from;
      place.path.emplace_back(then, i);
      place.step = &steps[i];
      const auto* const nested = std::get_if<Transaction>(&steps[i]);
      if (nested) {
        list_steps(*nested, place, places);
      } else {
        places.push_back(place);
      }
    }
  }
}
bool may_both_run(const Place& a, const Place& b) {
  const auto parting = std::mismatch(a.path.begin(), a.path.end(), b.path.begin(), b.path.end());
  return parting.first->first == parting.second->first;
}
bool change_one_key(const Step& a, const Step& b) {
  const auto* const first = std::get_if<PutStep>(&a);
  const auto* const second = std::get_if<PutStep>(&b);
  if (first && second) return first->key == second->key;
  if (first) return std::get<DeleteStep>(b).range.contains(first->key);
  return second && std::get<DeleteStep>(a).range.contains(second->key);
}

}  // namespace

TEST_CASE("a key that would be put twice, or put and deleted, is refused in both branches") {
  CHECK(refusal({put("a"), put("a")}) == Errc::kInvalidArgument);
  CHECK(refusal({put("a"), remove(KeyRange::one("a"))}) == Errc::kInvalidArgument);
  CHECK(refusal({remove(KeyRange::one("a")), put("a")}) == Errc::kInvalidArgument);
  CHECK(refusal({put("k/1"), remove(KeyRange::prefix("k/"))}) == Errc::kInvalidArgument);
  CHECK(refusal({put("z"), remove(KeyRange::prefix(""))}) == Errc::kInvalidArgument);
  CHECK(refusal({put("a"), Transaction{{}, {}, {put("a")}}}) == Errc::kInvalidArgument);
  CHECK(refusal({Transaction{{}, {put("a")}, {}}, Transaction{{}, {}, {remove(KeyRange::prefix("a"))}}}) ==
        Errc::kInvalidArgument);
}

TEST_CASE("a key may be deleted twice, read and put, and changed in both branches") {
  CHECK_FALSE(refusal({remove(KeyRange::one("a")), remove(KeyRange::prefix("a"))}));
  CHECK_FALSE(refusal({ReadStep{}, put("a"), ReadStep{}}));
  CHECK_FALSE(refusal(Transaction{{}, {put("a")}, {put("a")}}));
  CHECK_FALSE(refusal({put("b"), Transaction{{}, {put("a")}, {remove(KeyRange::one("a"))}}}));
  CHECK_FALSE(refusal({put("b"), remove({"b0", "c"}), remove({"c", "a"})}));
}

TEST_CASE("keys that are changed twice are found as by comparing every two steps") {
  Random random(1);
  int refused = 0;
  for (int i = 0; i < 5000; ++i) {
    const Transaction transaction{{}, any_steps(random, 2), any_steps(random, 2)};
    std::vector<Place> places;
    list_steps(transaction, {}, places);
    bool twice = false;
    for (std::size_t a = 0; a < places.size(); ++a) {
      for (std::size_t b = 0; b < a; ++b) {
        twice |= may_both_run(places[a], places[b]) && change_one_key(*places[a].step, *places[b].step);
      }
    }
    refused += twice ? 1 : 0;
    REQUIRE(refusal(transaction) == (twice ? std::optional(Errc::kInvalidArgument) : std::nullopt));
  }
  CHECK((refused > 500 && refused < 4500));
}

TEST_CASE("empty keys, unknown comparisons, and puts that keep what they bring are refused") {
  CHECK(refusal({put("")}) == Errc::kInvalidArgument);
  CHECK(refusal({remove(KeyRange::one(""))}) == Errc::kInvalidArgument);
  CHECK(refusal({PutStep{"a", Blob("v"), {}, true, false}}) == Errc::kInvalidArgument);
  CHECK(refusal({PutStep{"a", {}, LeaseId(1), false, true}}) == Errc::kInvalidArgument);
  const auto comparing = [](const Compare& compare) { return refusal(Transaction{{compare}, {}, {}}); };
  CHECK(comparing({KeyRange::one(""), {}, {}, 0, {}}) == Errc::kInvalidArgument);
  CHECK(comparing({KeyRange::one("a"), static_cast<Compare::Target>(6), {}, 0, {}}) ==
        Errc::kInvalidArgument);
  CHECK(comparing({KeyRange::one("a"), {}, static_cast<Compare::Relation>(4), 0, {}}) ==
        Errc::kInvalidArgument);
  CHECK(comparing({{"", ""}, Compare::Target::kLockToken, {}, 0, {}}) == Errc::kInvalidArgument);
  CHECK_FALSE(comparing({{"deploy", ""}, Compare::Target::kLockToken, {}, 0, {}}));
  CHECK_FALSE(comparing({KeyRange::prefix(""), {}, {}, 0, {}}));
}

TEST_CASE("comparisons and steps are counted, and nested transactions share what is left") {
  const std::vector<Step> three(3, ReadStep{});
  const std::vector<Compare> four(4, Compare{KeyRange::one("a"), {}, {}, 0, {}});
  const auto fits = [](const Transaction& transaction, std::size_t most) {
    const auto few = check_operations(transaction, most);
    return few || few.error().code != Errc::kLimitExceeded;
  };
  CHECK((fits({{}, three, three}, 3) && !fits({{}, three, {}}, 2) && !fits({{}, {}, three}, 2)));
  CHECK((fits({four, three, {}}, 4) && !fits({four, three, {}}, 3)));
  const Transaction inner{{}, three, {}};
  CHECK((fits({{}, {inner, inner}, {}}, 5) && !fits({{}, {inner, inner}, {}}, 4)));

  const std::vector<Step> most(limits::kMostTransactionOperations, ReadStep{});
  CHECK_FALSE(refusal(Transaction{{}, most, most}));
  CHECK(refusal(Transaction{{}, {}, std::vector<Step>(most.size() + 1, ReadStep{})}) == Errc::kLimitExceeded);
  const std::vector<Step> fewer(most.size() - 4, ReadStep{});
  CHECK(refusal({Transaction{{}, fewer, fewer}, Transaction{{}, fewer, fewer}}) == Errc::kLimitExceeded);
}

TEST_CASE("a transaction is bounded in what its keys and values take together") {
  const std::string half(limits::kMostRequestBytes / 2, 'v');
  CHECK_FALSE(refusal({put("a", half)}));
  CHECK(refusal({put("a", half), put("b", half)}) == Errc::kLimitExceeded);
  CHECK(refusal({put(std::string(limits::kMaxKeyBytes + 1, 'k'))}) == Errc::kLimitExceeded);
}

TEST_CASE("transactions nest as deep as every message with them can be read") {
  CHECK(refusal(nested(limits::kMostTransactionNesting + 1)) == Errc::kLimitExceeded);
  const Transaction deepest = nested(limits::kMostTransactionNesting);
  REQUIRE_FALSE(refusal(deepest));
  const auto bytes = encode(Command{{}, {}, deepest});
  REQUIRE(bytes);
  const auto decoded = decode(*bytes);
  REQUIRE(decoded);
  CHECK(encode(*decoded).value() == *bytes);

  Transacted done{Revision(1), true, true, {StepDone{1, {}}}};
  for (std::size_t i = 1; i < limits::kMostTransactionNesting; ++i) {
    done = Transacted{Revision(1), false, true, {StepDone{0, {std::move(done)}}}};
  }
  const Reply reply = done;
  CHECK(*decode_reply(encode(reply)).value() == *reply);
}

TEST_CASE("a transaction that only reads, or never puts, is known as such") {
  CHECK(is_read_only({{}, {ReadStep{}}, {Transaction{{}, {}, {ReadStep{}}}}}));
  CHECK_FALSE(is_read_only({{}, {}, {Transaction{{}, {}, {remove(KeyRange::one("a"))}}}}));
  CHECK_FALSE(has_puts({{}, {remove(KeyRange::one("a"))}, {}}));
  CHECK(has_puts({{}, {}, {Transaction{{}, {}, {put("a")}}}}));
}

}  // namespace holdfast::state
