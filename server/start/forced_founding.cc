#include "server/start/forced_founding.h"

#include <filesystem>
#include <memory>
#include <sstream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "node/membership/admission.h"
#include "raft/quorum.h"
#include "server/options/automatic_options.h"
#include "server/start/boot.h"
#include "server/start/copy_mark.h"
#include "server/start/former_peers.h"
#include "server/start/identity.h"
#include "server/start/write_backup.h"
#include "state/machine.h"
#include "state/rows.h"
#include "storage/backup/backup_file.h"
#include "storage/data_directory.h"
#include "storage/file_names.h"

namespace holdfast::server {

namespace {

namespace fs = std::filesystem;

// Another survivor drops its connections when its server takes over the peer port, so one round can miss it.
constexpr int kForcingRounds = 3;

/// Who founds, and with what; the text of the file `forced`.
struct Founder {
  std::string backup;  // its digest
  std::string name;
  std::string peer_address;
  std::string predecessor = {};  // the ID of the cluster that is replaced

  std::string text() const { return backup + "\n" + name + "\n" + peer_address + "\n" + predecessor + "\n"; }
  static Founder from(const std::string& text) {
    std::istringstream lines(text);
    Founder founder;
    std::getline(lines, founder.backup);
    std::getline(lines, founder.name);
    std::getline(lines, founder.peer_address);
    std::getline(lines, founder.predecessor);
    return founder;
  }
};

/// Those of a first boot.
Options founding_options(Options options, const Founder& founder) {
  options.name = founder.name;
  options.cluster.clear();
  options.join.clear();
  options.discovery = {};
  options.automatic = {};
  options.automatic.nonce = founder.predecessor;  // by which the old members recognize their successor
  options.force_new_cluster = true;               // also if this start only completes an interrupted one
  options.restore = options.data_dir / storage::kNewClusterFile;
  if (auto address = parse_endpoint(founder.peer_address)) options.peer_advertise = *address;
  return options;
}

/// In force at the log's end. Requires: the log is a member's.
const raft::Membership& newest_membership(const storage::Identity& identity,
                                          const storage::LogContents& log) {
  for (auto entry = log.entries.rbegin(); entry != log.entries.rend(); ++entry)
    if (entry->membership) return *entry->membership;
  return log.base_membership ? *log.base_membership : identity.membership;
}

/// As node/ does it.
Result<void> apply_all(state::Machine& machine, const std::vector<raft::Entry>& entries) {
  for (const raft::Entry& entry : entries) {
    if (entry.index <= machine.applied()) continue;
    if (entry.kind == raft::EntryKind::kCommand) {
      const state::Applied applied = machine.apply(entry.index, entry.payload);
      if (applied.not_understood) return fail(*applied.not_understood);
    } else if (entry.membership) {
      machine.apply_membership(entry.index, raft::all_members(*entry.membership));
    } else {
      machine.skip(entry.index);
    }
  }
  return {};
}

void tell_ignored(LogSink& logging, const std::string& name, const char* explanation) {
  logging.write(LogLevel::kInfo, "force_new_cluster_ignored", {{"name", name}, {"explanation", explanation}});
}

/// A member whose cluster has lost its majority.
class Survivor {
 public:
  Survivor(const Options& options, storage::DataDirectory& directory,
           std::unique_ptr<storage::SqliteLogStore> log, bool is_copy)
      : options_(options),
        directory_(directory),
        identity_(*log->identity()),
        is_copy_(is_copy),
        peer_address_(peer_address(options, identity_, log->last_addresses(), options.peer_listen)),
        log_(log->take_contents()) {}

  /// It needs nobody else for a majority.
  bool is_alone() const {
    const raft::Membership& members = newest_membership(identity_, log_);
    return !members.is_joint() && members.voters.size() == 1 && members.voters.front().id == identity_.member;
  }

  /// For a member that has joined the named survivor. The option can also stand for a second recovery with
  /// the same survivor, and only the survivor knows. Returns: whether the survivor runs in this cluster.
  Result<bool> await_survivor(Lobby& lobby) const {
    const raft::Member* const named = node::find_named(newest_membership(identity_, log_), options_.survivor);
    if (named == nullptr) return false;
    if (auto opened = lobby.open(report()); !opened) return fail(opened.error());
    for (;;) {
      const Result<node::MemberReport> peer = lobby.ask({address_of(*named)}).front();
      if (is_successor(peer)) return false;
      if (peer && peer->name == named->name && peer->is_running && peer->cluster == identity_.cluster)
        return true;
      lobby.wait("--force-new-cluster names " + named->name +
                 ", which is not running in this cluster; start that member, or remove the option if the "
                 "recovery is complete");
    }
  }

  /// For a member that is not the named survivor. Once the survivor's cluster exists, the old data is marked,
  /// so that it cannot revive the old cluster after the option has been removed.
  Error stand_back(Lobby& lobby) {
    const std::string& survivor = options_.survivor;
    if (auto opened = lobby.open(report()); !opened) return opened.error();
    const raft::Member* const named = node::find_named(newest_membership(identity_, log_), survivor);
    // Deleting this data is safe only once the survivor's cluster exists.
    const char* advice = named == nullptr ? "; its cluster has no member of that name, so correct the option"
                                          : "; start the named member first, with its data from this cluster";
    for (bool is_asking = named != nullptr;;) {
      if (is_asking && is_successor(lobby.ask({address_of(*named)}).front())) {
        const auto marked =
            directory_.mark_unusable(survivor + " has replaced this cluster with --force-new-cluster");
        if (!marked) return marked.error();
        advice = "; the new cluster is running, so delete this member's data directory and let it join";
        is_asking = false;
      }
      const std::string reason = "--force-new-cluster names " + survivor +
                                 ", so this member does not start with its old data" + advice;
      if (options_.automatic.address.empty()) return {Errc::kMemberExists, reason};
      lobby.wait(reason);
    }
  }

  /// Leaves the files with which the new cluster is founded, and nothing else of the old member in its place.
  Result<Founder> found(Lobby& lobby, LogSink& logging) {
    if (auto same = check_identity(identity_, options_); !same) return fail(same.error());
    if (auto alone = ask_former_peers(lobby); !alone) return fail(alone.error());
    const auto backup = write_state();
    if (!backup) return fail(backup.error());
    const Founder founder{backup->digest, identity_.name, peer_address_, cluster_text()};
    if (auto written = directory_.write_text(storage::kForcedFile, founder.text()); !written) {
      return fail(written.error());
    }
    const auto aside = directory_.set_databases_aside();
    if (!aside) return fail(aside.error());
    logging.write(LogLevel::kWarn, "new_cluster_forced",
                  {{"name", identity_.name},
                   {"applied", backup->applied},
                   {"not_known_to_be_committed", backup->applied.value() - committed_.value()},
                   {"old_data", aside->string()},
                   {"explanation",
                    "bootstrapping a new cluster from this member's data; writes that only other members had "
                    "are lost, and some unacknowledged writes may have taken effect"}});
    return founder;
  }

 private:
  node::MemberReport report() const {
    return {identity_.name,    peer_address_,    node::DataState::kWritten,
            identity_.cluster, identity_.member, identity_.data_id};
  }

  /// Returns: an empty string, which never responds, if the address would lead a proven copy to its original.
  std::string address_of(const raft::Member& peer) const {
    const auto pattern = member_pattern(options_);
    const auto ordinal = pattern ? pattern->ordinal_of(peer.name) : std::nullopt;
    const bool is_converted = newest_membership(identity_, log_).desired_size != 0;
    if (ordinal && (is_converted || is_copy_)) return pattern->address_of(*ordinal);
    return is_copy_ ? "" : peer.peer_address;
  }

  bool is_successor(const Result<node::MemberReport>& peer) const {
    return peer && peer->name == options_.survivor && peer->data == node::DataState::kWritten &&
           nonce_of(peer->founders) == cluster_text();
  }

  std::string cluster_text() const { return std::to_string(identity_.cluster.value()); }

  /// The lobby opens first, so of two members that force at the same time, at least one sees the other.
  Result<void> ask_former_peers(Lobby& lobby) const {
    node::MemberReport self = report();
    self.is_forcing = true;
    if (auto opened = lobby.open(self); !opened) return opened;
    const raft::Membership& membership = newest_membership(identity_, log_);
    std::vector<std::string> addresses;
    for (const raft::Member& peer : former_peers(membership, identity_.member))
      addresses.push_back(address_of(peer));
    for (int round = 1;; ++round) {
      auto allowed = check_former_peers(self, membership, lobby.ask(addresses));
      if (!allowed || round == kForcingRounds) return allowed;
      lobby.wait("asking the former peers before forcing a new cluster");
    }
  }

  Result<storage::BackupFacts> write_state() {
    storage::CheckpointStoreOptions checkpoint_options;
    checkpoint_options.location = directory_.checkpoint(log_.checkpoint_file);
    checkpoint_options.tables = state::table_descriptions();
    checkpoint_options.data_id = identity_.data_id;
    const storage::Location location = checkpoint_options.location;
    auto checkpoint = storage::SqliteCheckpointStore::open(std::move(checkpoint_options));
    if (!checkpoint) return fail(checkpoint.error());
    state::Machine machine;
    const auto restored = load_state(identity_, std::move(log_), **checkpoint, machine);
    if (!restored) return fail(restored.error());
    checkpoint->reset();
    committed_ = machine.applied();
    if (auto applied = apply_all(machine, restored->entries); !applied) return fail(applied.error());
    if (!machine.applied()) {
      return fail(Errc::kInvalidArgument,
                  "--force-new-cluster needs existing data, but this member has none yet; start it without "
                  "this option, or with a different --cluster");
    }
    return write_backup(location, identity_.data_id, machine,
                        directory_.checkpoint(storage::kNewClusterFile));
  }

  const Options& options_;
  storage::DataDirectory& directory_;
  const storage::Identity identity_;
  const bool is_copy_;  // see copy_mark.h
  const std::string peer_address_;
  storage::LogContents log_;
  Index committed_;  // at least
};

/// Returns: null if there is no log, or it is nobody's yet.
Result<std::unique_ptr<storage::SqliteLogStore>> open_log(storage::DataDirectory& directory) {
  std::error_code error;
  if (!fs::exists(directory.log().path, error)) return std::unique_ptr<storage::SqliteLogStore>();
  storage::LogStoreOptions options;
  options.location = directory.log();
  auto log = storage::SqliteLogStore::open(std::move(options));
  if (log && !(*log)->identity()) log->reset();
  return log;
}

bool names_another(const Options& options, const std::string& name) {
  return !options.survivor.empty() && options.survivor != name;
}

/// An empty member can only join the survivor.
Result<Options> start_without_data(const Options& options) {
  const bool can_join = !options.join.empty() || !options.automatic.address.empty();
  if (!options.force_new_cluster) return options;
  if (can_join && names_another(options, options.name.value_or(kDefaultName))) return options;
  return fail(Errc::kInvalidArgument, "--force-new-cluster needs existing data, but --data-dir " +
                                          options.data_dir.string() +
                                          " has none; name another survivor, or remove the option");
}

}  // namespace

Result<void> note_joined_survivor(const Options& options, const Disk& disk) {
  if (!names_another(options, disk.identity.name)) return {};
  return disk.directory->write_text(storage::kForcedFile,
                                    Founder{backup_of(disk.identity), options.survivor, ""}.text());
}

Result<Options> settle_forced_founding(const Options& options, Lobby& lobby, LogSink& logging) {
  const auto is_there = [&options](const char* name) {
    std::error_code error;
    return fs::exists(options.data_dir / name, error);
  };
  const bool has_begun = is_there(storage::kNewClusterFile) || is_there(storage::kForcedFile);
  if (!options.force_new_cluster && !has_begun) return options;
  if (!has_begun && !is_there(storage::kLogFile)) return start_without_data(options);

  auto directory = storage::DataDirectory::open(options.data_dir, &logging);
  if (!directory) return fail(directory.error());
  if (auto usable = (*directory)->check_usable(); !usable) return fail(usable.error());
  auto log = open_log(**directory);
  if (!log) return fail(log.error());
  const auto text = (*directory)->read_text(storage::kForcedFile);
  if (!text) return fail(text.error());
  const Founder founder = Founder::from(*text);
  if (*log == nullptr) {
    if (!text->empty() && is_there(storage::kNewClusterFile)) return founding_options(options, founder);
    return start_without_data(options);
  }

  storage::remove_backup((*directory)->checkpoint(storage::kNewClusterFile));
  const std::string name = (*log)->identity()->name;
  const auto is_copy = is_marked_as_copy(**directory, *(*log)->identity());
  if (!is_copy) return fail(is_copy.error());
  const bool is_forced = !*is_copy && !text->empty() && backup_of(*(*log)->identity()) == founder.backup &&
                         founder.name == (options.survivor.empty() ? name : options.survivor);
  Survivor survivor(options, **directory, *std::move(log), *is_copy);
  const Result<bool> is_recovered =
      is_forced && names_another(options, name) ? survivor.await_survivor(lobby) : Result<bool>(is_forced);
  if (!is_recovered) return fail(is_recovered.error());
  if (*is_recovered && options.force_new_cluster) {
    tell_ignored(logging, name,
                 "this member's cluster was already bootstrapped with --force-new-cluster; to use the "
                 "option again, first start once without it");
    return options;
  }
  if (auto gone = (*directory)->remove_file(storage::kForcedFile); !gone) return fail(gone.error());
  if (!options.force_new_cluster) return options;
  if (names_another(options, name)) return fail(survivor.stand_back(lobby));
  if (survivor.is_alone() && !*is_copy) {
    tell_ignored(logging, name, "this is the only member of its cluster, so it already has a quorum");
    return options;
  }
  const auto founds = survivor.found(lobby, logging);
  if (!founds) return fail(founds.error());
  return founding_options(options, *founds);
}

}  // namespace holdfast::server
