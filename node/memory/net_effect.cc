#include "node/memory/net_effect.h"

#include <algorithm>
#include <variant>

#include "base/limits.h"
#include "config/key_memory.h"
#include "node/memory/memory_demand.h"

namespace holdfast::node {

namespace {

// Bounds the work for ranges. Further deleted keys earn no credit, and a key counts once more for each KiB.
constexpr std::size_t kMaxVisitedKeys = 2 * limits::kMostTransactionOperations;

void add_worse_branch(Growth then, const Growth& otherwise, Growth& sum) {
  for (const auto& [quota, bytes] : otherwise) then.try_emplace(quota, 0);
  for (const auto& [quota, bytes] : then) sum[quota] += std::max(bytes, growth_of(otherwise, quota));
}

/// Adds up the size of every put, and subtracts each stored key that is deleted or replaced once.
class EffectCounter {
 public:
  enum class Purpose : std::uint8_t { kAdmission, kForecast };

  EffectCounter(const state::Command& command, const state::Tables& tables, const Credits& credits,
                Purpose purpose)
      : tables_(tables),
        credits_(credits),
        purpose_(purpose),
        user_bytes_(command.author ? command.author->name.size() : 0) {}

  NetEffect effect_of(const auto& steps) {
    NetEffect effect;
    for (const auto& step : steps) add(step, effect);
    return effect;
  }

  void add(const state::Transaction& transaction, NetEffect& sum) {
    NetEffect then = effect_of(transaction.then);
    // Both branches may be credited with the same key, but the steps after them may not.
    for (const std::size_t key : then.credited_keys) credited_.erase(key);
    const NetEffect otherwise = effect_of(transaction.otherwise);
    sum.credited_keys.insert(sum.credited_keys.end(), otherwise.credited_keys.begin(),
                             otherwise.credited_keys.end());
    for (const std::size_t key : then.credited_keys) {
      if (credited_.insert(key).second) sum.credited_keys.push_back(key);
    }

    add_worse_branch(std::move(then.growth), otherwise.growth, sum.growth);
    add_worse_branch(std::move(then.puts), otherwise.puts, sum.puts);
    sum.key_bytes += std::max(then.key_bytes, otherwise.key_bytes);
    sum.disk_score += std::max(then.disk_score, otherwise.disk_score);
    sum.is_claim = sum.is_claim && then.is_claim && otherwise.is_claim;
  }

 private:
  void add(const state::Step& step, NetEffect& sum) {
    if (const auto* const nested = std::get_if<state::Transaction>(&step)) return add(*nested, sum);
    if (const auto* const remove = std::get_if<state::DeleteStep>(&step))
      return add_delete(remove->range, sum);
    const auto* const put = std::get_if<state::PutStep>(&step);
    if (put == nullptr) return;
    const config::KeyValue* const old = tables_.config.find(put->key);
    const bool has_lease = bool(put->keep_lease && old != nullptr ? old->lease() : put->lease);
    add_put(put->key, put->keep_value && old != nullptr ? old->value().size() : put->value.size(), has_lease,
            sum);
    sum.is_claim = sum.is_claim && has_lease;
  }

  void add(const state::KeyEdit& edit, NetEffect& sum) {
    using Verb = state::KeyEdit::Verb;
    if (!edit.is_write()) return;
    if (!edit.is_put()) return add_delete(edit.range(), sum);
    // A release keeps the old value if the new value violates a rule.
    const config::KeyValue* const kept = edit.verb == Verb::kUnlock ? tables_.config.find(edit.key) : nullptr;
    add_put(edit.key, std::max(edit.value.size(), kept != nullptr ? kept->value().size() : 0), false, sum);
    sum.is_claim = sum.is_claim && (edit.verb == Verb::kLock || edit.verb == Verb::kUnlock);
  }

  void add_put(const std::string& key, std::size_t value_bytes, bool has_lease, NetEffect& sum) {
    if (purpose_ == Purpose::kForecast) sum.growth[kWrittenTotal] += signed_bytes(key.size() + value_bytes);
    charge(key, signed_bytes(new_key_bytes(key.size(), value_bytes, has_lease, user_bytes_)), sum);
    tables_.config.visit_rows(config::KeyRange::one(key), 1,
                              [this, &sum](const config::Row& row) { credit(row, sum); });
  }

  void add_delete(const config::KeyRange& range, NetEffect& sum) {
    for (auto [row, end] = tables_.config.range(range); row != end && visited_ < kMaxVisitedKeys; ++row) {
      visited_ += 1 + row->first.size() / limits::kKiB;
      if (credit(row->second, sum))
        sum.growth[kWholeState] += signed_bytes(config::deleted_key_bytes(row->first.size()));
    }
  }

  /// `row`: of a live or a deleted key. Returns: false if the credit was already taken.
  bool credit(const config::Row& row, NetEffect& sum) {
    const std::string_view key = row.now.key();
    const std::size_t hash = Credits::hash(key);
    if (credits_.contains(key) || !credited_.insert(hash).second) return false;
    sum.credited_keys.push_back(hash);
    sum.growth[kWholeState] += signed_bytes(config::next_change_bytes(row.history));
    if (row.now.is_put()) {
      charge(key, -signed_bytes(credited_bytes(row.now)), sum);
    } else {
      sum.growth[kWholeState] -= signed_bytes(config::memory_bytes(row.now));
    }
    return true;
  }

  /// A key records the user who wrote it. A longer name alone must not make a rollback count as growth.
  std::size_t credited_bytes(const config::KeyValue& old) const {
    if (purpose_ == Purpose::kForecast) return config::memory_bytes(old);
    return new_key_bytes(old.key().size(), old.value().size(), bool(old.lease()),
                         std::max(user_bytes_, old.user().size()));
  }

  void charge(std::string_view key, std::int64_t bytes, NetEffect& sum) const {
    sum.key_bytes += bytes;
    sum.disk_score += bytes > 0 ? 2 * bytes : bytes;
    for (const std::string* const quota :
         {&kWholeState, state::find_quota(tables_, Right::Kind::kKeys, key)}) {
      if (quota == nullptr) continue;
      sum.growth[*quota] += bytes;
      if (bytes > 0) sum.puts[*quota] += bytes;
    }
  }

  static std::int64_t signed_bytes(std::size_t bytes) { return static_cast<std::int64_t>(bytes); }

  const state::Tables& tables_;
  const Credits& credits_;
  const Purpose purpose_;
  const std::size_t user_bytes_;
  std::unordered_set<std::size_t> credited_;  // by the steps that can run together with the current step
  std::size_t visited_ = 0;
};

}  // namespace

std::shared_ptr<void> Credits::reserve(const NetEffect& effect, const state::Stamp& stamp) {
  keys_.insert(effect.credited_keys.begin(), effect.credited_keys.end());
  const auto place = writes_.emplace(stamp.session, stamp.sequence);
  Growth owed;
  for (const auto& [quota, bytes] : effect.puts) {
    const std::int64_t unreserved = bytes - std::max<std::int64_t>(growth_of(effect.growth, quota), 0);
    if (unreserved <= 0) continue;
    owed[quota] = unreserved;
    owed_[quota] += unreserved;
  }
  return {this, [this, keys = effect.credited_keys, owed = std::move(owed), place](void*) {
            for (const auto& [quota, bytes] : owed) {
              if ((owed_.at(quota) -= bytes) == 0) owed_.erase(quota);
            }
            writes_.erase(place);
            for (const std::size_t key : keys) keys_.erase(key);
          }};
}

Error awaits_transaction(const std::string& quota) {
  return {Errc::kOverloaded, "a pending transaction may need the rest of " + quota + "; try again"};
}

std::optional<NetEffect> net_effect(const state::Command& command, const state::Tables& tables,
                                    const Credits& credits) {
  NetEffect effect;
  // The first attempt has taken the credits, and the retry only returns the outcome of that attempt.
  if (credits.is_retry(command.stamp)) return effect;
  EffectCounter counter(command, tables, credits, EffectCounter::Purpose::kAdmission);
  if (const auto* const request = std::get_if<state::EditKeys>(&command.operation))
    return counter.effect_of(request->edits);
  const auto* const transaction = std::get_if<state::Transaction>(&command.operation);
  if (transaction == nullptr) return std::nullopt;
  counter.add(*transaction, effect);
  return effect;
}

Growth expected_growth(const state::Command& command, const state::Tables& tables) {
  const Credits none;
  EffectCounter counter(command, tables, none, EffectCounter::Purpose::kForecast);
  NetEffect effect = counter.effect_of(std::get<state::Transaction>(command.operation).then);
  effect.growth[kHistoryTotal] = growth_of(effect.growth, kWholeState) - effect.key_bytes;
  return std::move(effect.growth);
}

}  // namespace holdfast::node
