#include "cli/render/followed_sources.h"

#include <algorithm>
#include <cstdint>

namespace holdfast::cli {

namespace {

std::string folder_of_query(const Query& query) {
  return query.kind == Query::Kind::kPrefix ? query.name : KeyFolders::folder_of_key(query.name);
}

}  // namespace

bool FollowedSources::take_change() {
  bool changed = services_.take_change();
  for (auto& [range, watch] : watches_) {
    // Bounded, so that a key that is written without pause does not keep the caller here.
    for (int taken = 0; watch && taken < 10'000; ++taken) {
      const auto next = watch->next_revision(std::chrono::milliseconds(0));
      if (next && !*next) break;
      if (!next) watch.reset();  // read_keys() begins another, or finds out what is wrong
      if (next) folders_.note_change(folder_of_query(range));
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
    Answers answers{.queries = queries_, .keys = folders_.keys()};
    if (const auto done = services_.read(answers); !done) return tl::unexpected(done.error());
    Queries queries = needed(answers);
    const bool is_complete = std::ranges::includes(queries_, queries);
    // Until the answers are complete, it is not known which of the earlier queries are still needed.
    if (!is_complete) queries.insert(queries_.begin(), queries_.end());
    follow(std::move(queries));
    if (!is_complete) continue;
    if (const auto checked = folders_.finish(); !checked) return tl::unexpected(checked.error());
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
  std::map<std::string, KeyFolders::Keys> folders;
  client::HistoryPosition position;  // of the first response
  for (auto& [range, watch] : watches_) {
    const bool is_prefix = range.kind == Query::Kind::kPrefix;
    auto found = client_.get(range.name, {.prefix = is_prefix, .revision = position.revision});
    if (!found) return tl::unexpected(found.error());
    if (position.revision == 0) position = {found->revision, found->epoch};
    KeyFolders::Keys& keys = folders[folder_of_query(range)];
    for (client::KeyValue& entry : found->entries) keys[entry.key] = std::move(entry.value);
    if (watch) continue;
    auto begun = client_.watch(range.name, {.prefix = is_prefix, .from_revision = position.revision + 1});
    if (!begun) return tl::unexpected(begun.error());
    watch = *std::move(begun);
  }
  return folders_.update(std::move(folders), position).map([this] { are_keys_stale_ = false; });
}

}  // namespace holdfast::cli
