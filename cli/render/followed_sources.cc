#include "cli/render/followed_sources.h"

#include <algorithm>
#include <cstdint>

#include "cli/command.h"

namespace holdfast::cli {

bool FollowedSources::take_change() {
  bool changed = services_.take_change();
  for (auto& [range, watch] : watches_) {
    // Bounded, so that a key that is written without pause does not keep the caller here.
    for (int taken = 0; watch && taken < 10'000; ++taken) {
      const auto next = watch->next_revision(std::chrono::milliseconds(0));
      if (next && !*next) break;
      if (!next) watch.reset();  // read_keys() begins another, or finds out what is wrong
      if (next && are_keys_lost_) is_rewritten_ = true;
      changed = are_keys_stale_ = true;
    }
  }
  return changed;
}

client::Result<Answers> FollowedSources::read(const std::function<Queries(const Answers&)>& needed) {
  while (true) {
    if (are_keys_stale_) {
      if (const auto done = read_keys(); !done) return tl::unexpected(done.error());
    }
    Answers answers{.queries = queries_, .keys = keys_};
    if (const auto done = services_.read(answers); !done) return tl::unexpected(done.error());
    Queries queries = needed(answers);
    const bool is_complete = std::ranges::includes(queries_, queries);
    // Until the answers are complete, it is not known which of the earlier queries are still needed.
    if (!is_complete) queries.insert(queries_.begin(), queries_.end());
    follow(std::move(queries));
    if (!is_complete) continue;
    if (const auto checked = check_missing_keys(); !checked) return tl::unexpected(checked.error());
    return services_.check_access().map([&] { return std::move(answers); });
  }
}

void FollowedSources::follow(Queries queries) {
  queries_ = std::move(queries);
  services_.retain(queries_);
  std::erase_if(watches_, [this](const auto& watch) { return !queries_.contains(watch.first); });
  for (const Query& query : queries_) {
    const bool is_range = query.kind == Query::Kind::kKey || query.kind == Query::Kind::kPrefix;
    if (is_range && watches_.try_emplace(query).second) are_keys_stale_ = true;
  }
}

client::Result<void> FollowedSources::read_keys() {
  std::map<std::string, std::string> keys;
  client::HistoryPosition position;  // of the first response
  for (auto& [range, watch] : watches_) {
    const bool is_prefix = range.kind == Query::Kind::kPrefix;
    auto found = client_.get(range.name, {.prefix = is_prefix, .revision = position.revision});
    if (!found) return tl::unexpected(found.error());
    if (position.revision == 0) position = {found->revision, found->epoch};
    for (client::KeyValue& entry : found->entries) keys[entry.key] = std::move(entry.value);
    if (watch) continue;
    auto begun = client_.watch(range.name, {.prefix = is_prefix, .from_revision = position.revision + 1});
    if (!begun) return tl::unexpected(begun.error());
    watch = *std::move(begun);
  }
  return accept_keys(std::move(keys), position).map([this] { are_keys_stale_ = false; });
}

client::Result<void> FollowedSources::accept_keys(std::map<std::string, std::string> keys,
                                                  client::HistoryPosition position) {
  bool are_lost = false;
  if (keys.empty() && seen_ && !is_rewritten_) {
    const auto is_lost = client::Settings::is_history_lost(client_, *seen_);
    if (!is_lost) return tl::unexpected(is_lost.error());
    are_lost = *is_lost;
  }
  if (are_lost && !are_keys_lost_ && !keys_.empty()) {
    complain(
        "the cluster has lost its data and has none of the templates' keys; keeping their last values until "
        "you restore a backup or write one of the keys");
  }
  are_keys_lost_ = are_lost;
  if (are_lost) return {};
  // Any revision of an epoch identifies the history, so a change of a key needs no write.
  if (is_rewritten_ || (!keys.empty() && (!seen_ || seen_->epoch != position.epoch)))
    cache_.save_key_position(seen_ = position);
  is_rewritten_ = false;
  keys_ = std::move(keys);
  return {};
}

/// The cache has no values, so after a restart the files themselves are the last copy of lost keys.
client::Result<void> FollowedSources::check_missing_keys() {
  if (!keys_.empty() || !seen_) return {};
  if (are_keys_lost_ && !watches_.empty()) {
    return tl::unexpected(client::Error{
        client::Errc::kHistoryChanged,
        "the cluster has lost its data and has none of the templates' keys; restore a backup, write one of "
        "the keys, or start with --no-cache"});
  }
  cache_.save_key_position(seen_ = std::nullopt);
  return {};
}

}  // namespace holdfast::cli
