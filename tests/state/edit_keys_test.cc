#include "state/operations/edit_keys.h"

#include <string>
#include <vector>

#include "base/limits.h"
#include "tests/catch.h"
#include "tests/state/catalog_cluster.h"

namespace holdfast::state {
namespace {

using enum KeyEdit::Verb;
using std::chrono::seconds;
using Cause = KeysEdited::Cause;
using Extras = config::KeyValue::Extras;
using Failures = std::vector<KeysEdited::Failure>;
using Texts = std::vector<std::string>;

KeyEdit set(const std::string& key, const std::string& value = "v", std::uint64_t flags = 0) {
  return {kSet, key, Blob(value), flags};
}
KeyEdit with_index(KeyEdit::Verb verb, const std::string& key, Revision index) {
  return {verb, key, Blob("new"), 0, index};
}
KeyEdit with_session(KeyEdit::Verb verb, const std::string& key, LeaseId session) {
  return {verb, key, Blob("v"), 0, {}, session};
}

Texts results_of(const KeysEdited& edited) {
  Texts texts;
  for (const config::KeyValue& key : edited.results)
    texts.push_back(std::string(key.key()) + "=" + std::string(key.value()));
  return texts;
}

struct Keys : CatalogCluster {
  const config::KeyValue& stored(const std::string& key) const {
    REQUIRE(machine.config().find(key) != nullptr);
    return *machine.config().find(key);
  }
  Failures try_lock(const std::string& key, LeaseId session) {
    return edit_keys({with_session(kLock, key, session)}).failures;
  }
};

}  // namespace

// --- Transactions

TEST_CASE_METHOD(Keys, "each edit sees the earlier edits, and each key changes once at one revision") {
  edit_keys({set("a/1"), set("a/2"), set("ab")});
  const Applied applied = apply(EditKeys{{{kDeleteTree, "a/"},
                                          {kCheckNotExists, "a/1"},
                                          set("a/2", "first"),
                                          set("a/2", "second"),
                                          set("a/temporary"),
                                          {kDelete, "a/temporary"},
                                          {kGetTree, "a"},
                                          {kGetOrEmpty, "a/1"}}});
  const auto& edited = std::get<KeysEdited>(applied.reply.value());
  CHECK(edited.failures.empty());
  CHECK(results_of(edited) == Texts{"a/2=", "a/2=", "a/temporary=", "a/2=second", "ab=v", "a/1="});
  REQUIRE(applied.events.keys.size() == 2);
  for (const config::Change& change : applied.events.keys) CHECK(change.revision() == edited.revision);
  CHECK(machine.config().find("a/1") == nullptr);
  CHECK(stored("a/2").value() == "second");
  CHECK(edited.results.front().mod_revision() == stored("a/2").mod_revision());
  CHECK(edited.results.front().create_revision() == stored("a/2").create_revision());
}

TEST_CASE_METHOD(Keys, "a transaction that fails reports every failed edit and changes nothing") {
  const Revision revision = edit_keys({set("k")}).revision;
  const Revision stale = revision.previous();
  const KeysEdited edited = edit_keys({set("other"),
                                       with_index(kCas, "k", stale),
                                       with_index(kCas, "k", Revision(0)),
                                       with_index(kCas, "missing", revision),
                                       with_index(kDeleteCas, "k", stale),
                                       with_index(kCheckIndex, "k", stale),
                                       with_index(kCheckIndex, "missing", Revision(0)),
                                       {kGet, "missing"},
                                       {kCheckNotExists, "k"},
                                       with_session(kCheckSession, "k", {}),
                                       with_session(kUnlock, "k", {})});
  CHECK(edited.failures == Failures{{1, Cause::kStaleIndex},
                                    {2, Cause::kStaleIndex},
                                    {3, Cause::kStaleIndex},
                                    {4, Cause::kStaleIndex},
                                    {5, Cause::kStaleIndex},
                                    {6, Cause::kMissing},
                                    {7, Cause::kMissing},
                                    {8, Cause::kExists},
                                    {9, Cause::kNotHolder},
                                    {10, Cause::kNotHolder}});
  CHECK(edited.results.empty());
  CHECK(machine.revision() == revision);
  CHECK(machine.config().find("other") == nullptr);
}

TEST_CASE_METHOD(Keys, "conditional edits succeed with the current index") {
  const Revision revision = edit_keys({set("k"), set("old")}).revision;
  CHECK(edit_keys({with_index(kCheckIndex, "k", revision), with_index(kCas, "k", revision),
                   with_index(kCas, "fresh", Revision(0)), with_index(kDeleteCas, "old", revision),
                   with_index(kDeleteCas, "missing", revision)})
            .failures.empty());
  CHECK(results_of(edit_keys({{kGetTree, ""}})) == Texts{"fresh=new", "k=new"});
}

TEST_CASE_METHOD(Keys, "setting the same value and flags takes no revision, unless it detaches a lease") {
  const Revision first = edit_keys({set("k", "v", 7)}).revision;
  CHECK(edit_keys({set("k", "v", 7), {kDelete, "missing"}}).revision == first);
  CHECK(edit_keys({set("k", "v")}).revision == first.next());
  CHECK_FALSE(stored("k").has_extras());
  put("k", "v", grant());
  edit_keys({set("k", "v")});
  CHECK_FALSE(stored("k").lease());
}

TEST_CASE_METHOD(Keys, "a transaction is rejected if its results are too large") {
  edit_keys({set("k", std::string(limits::kMiB, 'v'))});
  std::vector<KeyEdit> edits(EditKeys::kMaxResultBytes / limits::kMiB - 1, {kGet, "k"});
  CHECK(edit_keys(edits).results.size() == edits.size());
  edits.insert(edits.end(), {set("other"), {kGet, "k"}});
  CHECK(code_of(apply(EditKeys{edits})) == Errc::kLimitExceeded);
  CHECK(machine.config().find("other") == nullptr);
}

TEST_CASE_METHOD(Keys, "the limit on the keys of trees counts all edits of a transaction") {
  constexpr std::size_t kKeys = 2000;
  for (std::size_t i = 0; i < kKeys; ++i) put("k" + std::to_string(i), "");
  std::vector<KeyEdit> edits(EditKeys::kMaxTreeKeys / kKeys + 1, {kDeleteTree, "k"});
  CHECK(code_of(apply(EditKeys{edits})) == Errc::kLimitExceeded);
  edits.pop_back();
  CHECK(apply(EditKeys{edits}).events.size() == kKeys);
}

TEST_CASE("an edit of keys is validated before it is proposed") {
  const auto is_valid = [](std::vector<KeyEdit> edits) {
    return validate(Operation(EditKeys{std::move(edits)})).has_value();
  };
  CHECK(is_valid(std::vector(EditKeys::kMaxEdits, set("k"))));
  CHECK_FALSE(is_valid(std::vector(EditKeys::kMaxEdits + 1, set("k"))));
  CHECK(is_valid({{kDeleteTree, ""}}));
  CHECK_FALSE(is_valid({set("")}));
  CHECK_FALSE(is_valid({set(std::string(limits::kMaxKeyBytes + 1, 'k'))}));
  CHECK_FALSE(is_valid({set("k", std::string(limits::kMostRequestBytes, 'v'))}));
}

// --- Held keys

TEST_CASE_METHOD(Keys, "one session at a time holds a key, and the lock index counts the acquisitions") {
  const LeaseId first = open_session({.lock_delay = seconds(15)});
  const LeaseId second = open_session();
  CHECK(try_lock("k", first).empty());
  CHECK(apply(EditKeys{{with_session(kLock, "k", first)}}).events.empty());
  CHECK(stored("k").extras() == Extras{0, 1, first});
  CHECK(try_lock("k", second) == Failures{{0, Cause::kHeld}});
  CHECK(edit_keys({with_session(kUnlock, "k", second)}).failures == Failures{{0, Cause::kNotHolder}});

  CHECK(edit_keys({with_session(kCheckSession, "k", first), with_session(kUnlock, "k", first)})
            .failures.empty());
  CHECK(machine.config().held_by(first) == nullptr);
  CHECK(try_lock("k", second).empty());
  CHECK(stored("k").extras() == Extras{0, 2, second});
}

TEST_CASE_METHOD(Keys, "only a live session can acquire a key") {
  const LeaseId ended = open_session();
  apply(RevokeLease{ended});
  for (const LeaseId lease : {LeaseId(), ended, grant()})
    CHECK(try_lock("k", lease) == Failures{{0, Cause::kInvalidSession}});
}

TEST_CASE_METHOD(Keys, "a put of any API keeps a key's holder, and a deletion ends the lock") {
  const LeaseId session = open_session({.lock_delay = seconds(15)});
  edit_keys({{kLock, "k", Blob("v"), 7, {}, session}});
  put("k", "plain", grant());
  apply(Transaction{{}, {PutStep{"k", Blob("transacted"), {}}}, {}});
  CHECK(stored("k").value() == "transacted");
  CHECK(stored("k").extras() == Extras{7, 1, session});
  edit_keys({set("k")});
  CHECK(stored("k").extras() == Extras{0, 1, session});

  SECTION("a native deletion") { apply(config::Delete{config::KeyRange::one("k"), {}}); }
  SECTION("a deletion that is followed by a put") { edit_keys({{kDelete, "k"}, set("k")}); }
  CHECK(machine.config().held_by(session) == nullptr);
  const LeaseId next = open_session();
  CHECK(try_lock("k", next).empty());
  apply(RevokeLease{session});
  CHECK(stored("k").extras() == Extras{0, 1, next});
}

TEST_CASE_METHOD(Keys, "the extras of a key survive history packs and checkpoints") {
  const LeaseId session = open_session();
  put("plain", "1");
  edit_keys({{kLock, "k", Blob("1"), ~std::uint64_t{0}, {}, session}});
  put("k", "2");
  edit_keys({with_session(kUnlock, "k", session), with_session(kLock, "held", session)});
  const auto [first, last] = machine.history().since(Revision(1));
  const std::vector<config::Change> changes(first, last);
  REQUIRE(changes.size() == 5);

  // The second pack does not contain the put that its first change replaced.
  for (const std::vector<config::Change>& pack : {changes, std::vector(first + 2, last)}) {
    CHECK(decode_history(encode_history(pack)).value() == pack);
    const config::PastChange wanted{"k", changes[2].revision()};
    const config::Change picked = pick_history(encode_history(pack), {&wanted, 1}).value().front();
    CHECK(picked.extras() == Extras{~std::uint64_t{0}, 1, session});
    CHECK(picked.before.extras() == picked.extras());
  }

  // Without rows, loading has to replay the history.
  take_checkpoint(
      machine, disk, 100, [] {}, Machine::Walk::kLast, GENERATE(0U, 100U));
  Machine loaded;
  disk.load_into(loaded);
  check_equal(loaded, machine);
  loaded.apply(loaded.applied().next(), encode(Command{{}, now, RevokeLease{session}}).value());
  CHECK(loaded.config().find("held")->extras() == Extras{0, 1, {}});
}

}  // namespace holdfast::state
