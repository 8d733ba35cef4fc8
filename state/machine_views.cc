#include <utility>

#include "state/machine_impl.h"

namespace holdfast::state {

Machine::Machine(std::uint16_t supported) : impl_(std::make_unique<Impl>(supported)) {}
Machine::~Machine() = default;

Index Machine::applied() const { return impl_->applied; }
Revision Machine::revision() const { return impl_->revision; }
Revision Machine::config_revision() const { return impl_->config_revision; }
Revision Machine::first_watchable() const { return impl_->first_watchable; }
Revision Machine::history_needed() const { return impl_->history_needed; }
Revision Machine::first_readable() const { return impl_->first_readable(); }
bool Machine::is_readable(Revision at) const { return at >= first_readable(); }
Revision Machine::first_known_change() const {
  if (impl_->feature_level < level::kSecondRelease) return impl_->revision.next();
  return std::max(impl_->first_watchable, impl_->first_with_values);
}
void Machine::load_change(const config::PastChange& change) { impl_->config.load_change(change); }
void Machine::keep_changes_from(Revision first) { impl_->config.keep_history_from(first); }
bool Machine::trim_changes(std::size_t looks) { return impl_->config.trim_history(looks); }
const HistoryMarks& Machine::history_marks() const { return impl_->history_marks; }
bool Machine::is_history_limited() const { return impl_->is_history_limited; }
std::uint64_t Machine::backup_made() const { return impl_->backup_made; }
ClusterTime Machine::time() const { return impl_->time; }
WallTime Machine::wall_time() const { return impl_->wall_time; }
const lease::LeaseTable& Machine::leases() const { return impl_->leases; }
const config::ConfigTable& Machine::config() const { return impl_->config; }
const registry::RegistryTable& Machine::registry() const { return impl_->registry; }
const catalog::CatalogTable& Machine::catalog() const { return impl_->catalog; }
const lock::LockTable& Machine::locks() const { return impl_->locks; }
const History& Machine::history() const { return impl_->history; }
const Epochs& Machine::epochs() const { return impl_->epochs; }
const std::map<MemberId, MemberAddress, std::less<>>& Machine::members() const { return impl_->members; }
std::uint16_t Machine::feature_level() const { return impl_->feature_level; }
std::uint16_t Machine::level_of(MemberId member) const {
  const auto found = impl_->member_levels.find(member);
  return found == impl_->member_levels.end() ? level::kFirst : static_cast<std::uint16_t>(found->second);
}
bool Machine::remembers(const Stamp& stamp) const {
  return impl_->sessions.outcomes().contains(OutcomeKey(stamp.session, stamp.sequence));
}
std::uint64_t Machine::digest() const { return impl_->digest.value(); }

bool Machine::walk_config(Walk walk) { return impl_->walk_config(walk); }
std::vector<RowChange> Machine::take_config_rows(std::size_t most) { return impl_->take_config_rows(most); }
bool Machine::migrate_values(std::size_t bytes) {
  const bool is_due =
      bytes > 0 && impl_->feature_level >= level::kLargeValues && impl_->config.has_values_to_migrate();
  impl_->bytes_to_migrate = is_due ? bytes : 0;
  return is_due;
}
bool Machine::is_walking_config() const {
  return impl_->config.stale_rows().walking() || impl_->bytes_to_migrate > 0;
}
Index Machine::freeze(Revision first_read) { return impl_->freeze(first_read); }
void Machine::put_back(std::vector<RowChange> rows) { impl_->put_back(std::move(rows)); }
RowSource Machine::copy_rows() const { return impl_->copy_rows(); }
std::vector<RowChange> Machine::take_rows(std::size_t most) { return impl_->take_rows(most); }
std::vector<HistoryPack> Machine::take_history(std::size_t most_packs) {
  return impl_->history.take(most_packs);
}
void Machine::checkpoint_durable(std::size_t keep_history_bytes) {
  impl_->history.checkpoint_durable(keep_history_bytes);
}
bool Machine::trim_history() { return impl_->history.trim(); }
const auth::AuthTable& Machine::auth() const { return impl_->auth; }
const Tables& Machine::tables() const { return *impl_; }

std::size_t Machine::rows_pending() const {
  return impl_->leases.pending() + impl_->config.stale_rows().lag() + impl_->registry.pending() +
         impl_->locks.pending() + impl_->sessions.pending() + impl_->member_changes.pending() +
         impl_->member_level_changes.pending() + impl_->epochs.pending() + impl_->history_marks.pending() +
         impl_->auth.pending() + impl_->catalog.pending() + impl_->lock_delays.rows().pending() +
         impl_->timeline.pending() + impl_->quotas.pending() + impl_->rules.rows().pending();
}

Result<void> Machine::load(std::size_t table, const Row& row) { return impl_->load(table, row); }
Revision Machine::history_wanted() const { return impl_->history_wanted(); }
Result<void> Machine::load_history(const Blob& pack) { return impl_->load_history(pack); }
Result<void> Machine::finish_loading(const ValueReader& read_value) {
  return impl_->finish_loading(read_value);
}

}  // namespace holdfast::state
