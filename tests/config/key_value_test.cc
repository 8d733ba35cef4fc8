#include "config/key_value.h"

#include <optional>
#include <string>

#include "tests/catch.h"

using namespace holdfast;
using namespace holdfast::config;

TEST_CASE("a key gives back what it was made of, bytes of every kind included") {
  const std::string key("\0k\xff", 3);
  const std::string value("v\0", 2);
  const KeyValue put = KeyValue::put(key, value, {Revision(3), Revision(~0ull), 7, LeaseId(5)});
  CHECK(put.is_put());
  CHECK(put.key() == key);
  CHECK(put.value() == value);
  CHECK(put.create_revision() == Revision(3));
  CHECK(put.mod_revision() == Revision(~0ull));
  CHECK(put.revision() == put.mod_revision());
  CHECK(put.version() == 7);
  CHECK(put.lease() == LeaseId(5));
  const KeyValue longest = KeyValue::put(std::string(100'000, 'k'), "", {});
  CHECK(longest.key().size() == 100'000);
  CHECK(longest.value().empty());
}

TEST_CASE("a deletion has a key and a revision, and is no put of nothing") {
  const KeyValue gone = KeyValue::deletion("k", Revision(4));
  CHECK_FALSE(gone.is_put());
  CHECK(gone.value().empty());
  CHECK(gone.revision() == Revision(4));
  CHECK(gone.version() == 0);
  CHECK(gone != KeyValue::put("k", "", gone.numbers()));
}

TEST_CASE("a key that is none is false") {
  CHECK_FALSE(KeyValue());
  CHECK(KeyValue::put("", "", {}));
}

TEST_CASE("keys are equal if all of them is") {
  const KeyValue::Numbers numbers{Revision(1), Revision(2), 2, {}};
  const KeyValue change = KeyValue::put("ab", "c", numbers);
  CHECK(change == KeyValue::put("ab", "c", numbers));
  CHECK(change != KeyValue::put("a", "bc", numbers));
  CHECK(change != KeyValue::put("ab", "c", {Revision(1), Revision(2), 3, {}}));
}

TEST_CASE("a key stores its extras apart from its user and its value") {
  const KeyValue::Extras extras{~0ULL, 2, LeaseId(5)};
  const KeyValue held = KeyValue::put("k", "value", {}, "ana", extras);
  CHECK((held.key() == "k" && held.value() == "value" && held.user() == "ana"));
  CHECK(held.shared_value().view() == "value");
  CHECK(held.extras() == extras);
  const KeyValue plain = KeyValue::put("k", "value", {}, "ana");
  CHECK_FALSE(plain.has_extras());
  CHECK(plain.extras() == KeyValue::Extras{});
  CHECK(plain != held);
}

TEST_CASE("a value outlives the key that it is shared with") {
  std::optional<KeyValue> change = KeyValue::put("k", "value", {});
  const Blob value = change->shared_value();
  CHECK(value.view().data() == change->value().data());
  change.reset();
  CHECK(value.view() == "value");
}
