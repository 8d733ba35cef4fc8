#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/blob.h"
#include "config/config_table.h"
#include "state/feature_level.h"
#include "state/operations/operation.h"
#include "state/reply.h"

namespace holdfast::state {

struct Tables;

struct KeyEdit {
  /// The verbs of Consul's transactions. Stored: DO NOT CHANGE THE NUMBERS.
  enum class Verb : std::uint8_t {
    kSet = 0,
    kCas = 1,     ///< sets the key if `index` is its mod_revision, or zero for a missing key
    kLock = 2,    ///< sets the key and makes `session` its holder, unless it is held or in a lock delay
    kUnlock = 3,  ///< sets and releases the key if `session` holds it
    kDelete = 4,
    kDeleteTree = 5,
    kDeleteCas = 6,  ///< succeeds for a missing key too
    kGet = 7,
    kGetOrEmpty = 8,
    kGetTree = 9,
    kCheckIndex = 10,
    kCheckSession = 11,
    kCheckNotExists = 12,
  };

  Verb verb = Verb::kSet;
  std::string key;  ///< for the two tree verbs, a prefix
  Blob value = {};
  std::uint64_t flags = 0;
  Revision index = {};
  LeaseId session = {};
  bool keeps_value = false;  ///< of kUnlock: `value` is ignored. Only the leader sets it.

  bool is_put() const { return verb <= Verb::kUnlock; }
  bool is_write() const { return verb <= Verb::kDeleteCas; }
  bool is_tree() const { return verb == Verb::kDeleteTree || verb == Verb::kGetTree; }
  bool returns_value() const { return verb >= Verb::kGet && verb <= Verb::kGetTree; }
  config::KeyRange range() const {
    return is_tree() ? config::KeyRange::prefix(key) : config::KeyRange::one(key);
  }
};

/// Runs the edits in order, each on the result of the earlier ones. If all succeed, the net change of each
/// key is applied at one revision. Otherwise nothing changes. The reply is KeysEdited in both cases.
/// Errors: kLimitExceeded if the tree verbs cover too many keys, or the results are too large.
struct EditKeys {
  static constexpr std::size_t kMaxEdits = 128;
  static constexpr std::size_t kMaxTreeKeys = 250'000;  ///< of all edits together
  static constexpr std::size_t kMaxResultBytes = 8 << 20;

  std::vector<KeyEdit> edits;
};

/// The bytes of its keys and values.
std::size_t content_bytes(const EditKeys& edit);

template <>
struct OperationTraits<EditKeys> {
  static std::uint16_t level_of(const EditKeys& edit) {
    return std::ranges::any_of(edit.edits, &KeyEdit::keeps_value) ? level::kRules : level::kCatalog;
  }
  static Result<void> validate(const EditKeys& edit);
  static void add_uses(const EditKeys& edit, Uses& uses) {
    for (const KeyEdit& one : edit.edits) {
      uses.keys(one.is_write() ? How::kWrite : How::kRead, one.range());
      if (one.is_write() && one.session) uses.found.push_back({How::kWrite, What::kSession, {}, one.session});
    }
    if (edit.edits.empty()) uses.login();
  }
  // Both are in state/catalog_codec.cc.
  static void encode(const EditKeys& edit, auto to);
  static bool is_in(auto from) { return from.isEditKeys(); }
  static Result<EditKeys> decode(auto from, const Blob& bytes);
  static Reply apply(const EditKeys& edit, Tables& tables);
};

}  // namespace holdfast::state
