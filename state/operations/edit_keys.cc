#include "state/operations/edit_keys.h"

#include <functional>
#include <map>

#include "base/limits.h"
#include "base/seeded_bug.h"
#include "state/operations/checks.h"
#include "state/removal_room.h"
#include "state/tables.h"

namespace holdfast::state {

namespace {

/// The keys as the edits so far would leave them.
class KeyDraft {
 public:
  explicit KeyDraft(Tables& tables) : tables_(tables) {}

  /// Returns: why the edit failed, if it did.
  std::optional<KeysEdited::Cause> run(const KeyEdit& edit) {
    using Verb = KeyEdit::Verb;
    if (edit.is_tree()) {
      run_on_tree(edit);
      return std::nullopt;
    }
    const config::KeyValue present = find(edit.key);
    if (const auto cause = check(edit, present)) return cause;
    if (edit.is_put()) {
      add_result(put(edit, present), false);
    } else if (edit.is_write()) {
      changed_[edit.key] = {};
    } else if (edit.verb != Verb::kCheckNotExists) {
      add_result(present ? present : config::KeyValue::put(edit.key, {}, {}), edit.returns_value());
    }
    return std::nullopt;
  }

  bool is_too_large() const { return is_too_large_; }
  std::vector<config::KeyValue> take_results() { return std::move(results_); }

  void commit() {
    const config::Moment now = tables_.config_moment();
    for (const auto& [key, next] : changed_) {
      if (next) {
        tables_.config.put({key, next.shared_value(), {}, {}}, next.extras(), now, tables_.config_changes);
      } else {
        static_cast<void>(
            tables_.config.remove({config::KeyRange::one(key), {}}, now, tables_.config_changes));
      }
    }
  }

 private:
  config::KeyValue find(const std::string& key) const {
    if (const auto draft = changed_.find(key); draft != changed_.end()) return draft->second;
    const config::KeyValue* const stored = tables_.config.find(key);
    return stored != nullptr ? *stored : config::KeyValue();
  }

  std::optional<KeysEdited::Cause> check(const KeyEdit& edit, const config::KeyValue& present) const {
    using Cause = KeysEdited::Cause;
    using enum KeyEdit::Verb;
    const auto unless = [](bool holds, Cause cause) { return holds ? std::nullopt : std::optional(cause); };
    const Revision index = present ? present.mod_revision() : Revision();
    const LeaseId holder = present ? present.extras().holder : LeaseId();
    switch (edit.verb) {
      case kCas:
        return unless(index == edit.index, Cause::kStaleIndex);
      case kDeleteCas:
        return unless(!present || index == edit.index, Cause::kStaleIndex);
      case kCheckIndex:
        return present ? unless(index == edit.index, Cause::kStaleIndex) : Cause::kMissing;
      case kLock:
        if (!tables_.catalog.session(edit.session) || !tables_.leases.is_live(edit.session))
          return Cause::kInvalidSession;
        if (holder) return unless(holder == edit.session, Cause::kHeld);
        return unless(!tables_.lock_delays.is_delayed(edit.key, tables_.time) ||
                          HOLDFAST_SEEDED_BUG(acquire_ignores_the_lock_delay),
                      Cause::kLockDelay);
      case kUnlock:
      case kCheckSession:
        return unless(holder && holder == edit.session && tables_.leases.is_live(holder), Cause::kNotHolder);
      case kGet:
        return unless(bool(present), Cause::kMissing);
      case kCheckNotExists:
        return unless(!present, Cause::kExists);
      default:
        return std::nullopt;
    }
  }

  config::KeyValue put(const KeyEdit& edit, const config::KeyValue& present) {
    config::KeyValue::Extras extras = present ? present.extras() : config::KeyValue::Extras();
    extras.flags = edit.flags;
    if (edit.verb == KeyEdit::Verb::kLock && !extras.holder) {
      extras.holder = edit.session;
      ++extras.lock_index;
    }
    const bool drops_holder = edit.verb == KeyEdit::Verb::kSet && HOLDFAST_SEEDED_BUG(put_releases_the_key);
    if (edit.verb == KeyEdit::Verb::kUnlock || drops_holder) extras.holder = {};
    const std::string_view value = edit.keeps_value && present ? present.value() : edit.value.view();
    // An edit that would change nothing keeps the key's revision, so it wakes no query.
    if (present && !present.lease() && present.extras() == extras && present.value() == value) return present;
    const config::KeyValue* const stored = tables_.config.find(edit.key);
    const Revision created = stored != nullptr ? stored->create_revision() : tables_.at();
    return changed_[edit.key] = config::KeyValue::put(edit.key, value, {created, tables_.at()}, {}, extras);
  }

  void run_on_tree(const KeyEdit& edit) {
    const config::KeyRange range = edit.range();
    std::map<std::string_view, config::KeyValue> keys;
    for (auto [row, end] = tables_.config.range(range); row != end; ++row) {
      is_too_large_ |= ++tree_keys_ > EditKeys::kMaxTreeKeys || !room_.take(row->first);
      if (is_too_large_) return;
      keys.emplace_hint(keys.end(), row->first, row->second.now);
    }
    for (auto draft = changed_.lower_bound(range.begin);
         draft != changed_.end() && range.contains(draft->first); ++draft) {
      keys.insert_or_assign(draft->first, draft->second);
    }
    for (const auto& [key, value] : keys) {
      if (!value) continue;
      if (edit.is_write()) {
        changed_[std::string(key)] = {};
      } else {
        add_result(value, true);
      }
    }
  }

  /// Results contain only the fields that are sent to other members.
  void add_result(const config::KeyValue& key, bool has_value) {
    constexpr std::size_t kResultBytes = 80;
    const std::string_view value = has_value ? key.value() : std::string_view();
    result_bytes_ += kResultBytes + key.key().size() + value.size();
    is_too_large_ |= result_bytes_ > EditKeys::kMaxResultBytes;
    if (is_too_large_) return;
    results_.push_back(config::KeyValue::put(key.key(), value, {key.create_revision(), key.mod_revision()},
                                             {}, key.extras()));
  }

  Tables& tables_;
  std::map<std::string, config::KeyValue, std::less<>> changed_;  // an empty KeyValue is a deletion
  std::vector<config::KeyValue> results_;
  RemovalRoom room_;
  std::size_t tree_keys_ = 0;
  std::size_t result_bytes_ = 0;
  bool is_too_large_ = false;
};

}  // namespace

std::size_t content_bytes(const EditKeys& edit) {
  std::size_t bytes = 0;
  for (const KeyEdit& one : edit.edits) bytes += one.key.size() + one.value.size();
  return bytes;
}

Result<void> OperationTraits<EditKeys>::validate(const EditKeys& edit) {
  for (const KeyEdit& one : edit.edits) {
    if (one.verb > KeyEdit::Verb::kCheckNotExists) return fail(Errc::kInvalidArgument, "the verb is unknown");
    if (one.keeps_value && one.verb != KeyEdit::Verb::kUnlock)
      return fail(Errc::kInvalidArgument, "only a release can keep the value");
    if (one.key.empty() && !one.is_tree()) return fail(Errc::kInvalidArgument, "the key is empty");
    if (Result<void> fits = check_size("the key", one.key.size(), limits::kMaxKeyBytes); !fits) return fits;
  }
  return first_error(check_count("the transaction", edit.edits.size(), "operations", EditKeys::kMaxEdits),
                     check_size("the transaction", content_bytes(edit), limits::kMostRequestBytes));
}

Reply OperationTraits<EditKeys>::apply(const EditKeys& edit, Tables& tables) {
  KeyDraft draft(tables);
  KeysEdited edited{tables.revision};
  for (std::uint32_t i = 0; i < edit.edits.size(); ++i) {
    if (const auto cause = draft.run(edit.edits[i])) edited.failures.push_back({i, *cause});
    if (draft.is_too_large()) {
      return fail(Errc::kLimitExceeded,
                  "a request can cover at most " + std::to_string(EditKeys::kMaxTreeKeys) +
                      " keys and return at most " + std::to_string(EditKeys::kMaxResultBytes) +
                      " bytes; use longer prefixes");
    }
  }
  if (!edited.failures.empty()) return edited;
  draft.commit();
  tables.lock_delays.prune(tables.time, limits::kExpiryBatch);
  edited.revision = tables.left_at();
  edited.results = draft.take_results();
  return edited;
}

}  // namespace holdfast::state
