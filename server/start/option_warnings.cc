#include "server/start/option_warnings.h"

#include <utility>

#include "raft/quorum.h"
#include "server/start/advice.h"

namespace holdfast::server {

OptionWarnings::OptionWarnings(const Options& options, const node::Node& node, LogSink& logging)
    : node_(node), logging_(logging), lone_bootstrap_(lone_bootstrap_warning(options)) {
  if (options.users.restores_passwords && !options.force_new_cluster && node.machine().backup_made() != 0)
    replaced_hash_ = root_hash();
}

void OptionWarnings::check() {
  if (!node_.freshness().has_caught_up) return;
  if (lone_bootstrap_ && raft::all_members(node_.membership()).size() > 1)
    logging_.write(LogLevel::kWarn, "configured_alone",
                   {{"explanation", *std::exchange(lone_bootstrap_, {})}});
  // Hashes are salted, so the hash changes even if the password is the same.
  if (replaced_hash_ && node_.machine().backup_made() == 0 &&
      std::exchange(replaced_hash_, {}) == root_hash()) {
    logging_.write(
        LogLevel::kWarn, "restore_passwords_ignored",
        {{"explanation",
          "the backup's passwords still apply, because the first leader had no --restore-passwords; "
          "restore again with empty data directories and the option on every member"}});
  }
}

std::string OptionWarnings::root_hash() const {
  const auth::AuthTable& table = node_.machine().auth();
  const auth::User* const root = table.find(table.id_of(auth::kRoot));
  return root != nullptr ? root->password_hash : "";
}

}  // namespace holdfast::server
