#pragma once

#include "base/logging.h"
#include "base/result.h"
#include "server/options/options.h"
#include "server/start/boot.h"
#include "server/start/lobby.h"

namespace holdfast::server {

/// For --force-new-cluster: the last survivor of a lost majority founds a new cluster of one, with all that
/// is in its log, also what was not known to be committed.
///
///     old member --backup of its state--> new-cluster.db --forced--> old databases set aside
///         --first boot, restores new-cluster.db--> new member
///
/// Until its databases are being set aside a crash leaves the old member; from then on every start goes on to
/// the new one. `forced` stays until a start without the option: an option that was left in a unit file
/// founds one cluster, not one at each start.
///
/// The survivor first asks its former peers, and leaves `lobby` open so that they can ask it too. If the
/// option names another member, this member never starts with its old data: it fails, or with automatic
/// membership it waits.
///
/// Returns: the options with which this start goes on. Errors: kInvalidArgument: there is no data, or it is
/// another member's; kMemberExists: see former_peers.h; kStateDiffers, kStorage, kCorrupt, kNotEnabled.
Result<Options> settle_forced_founding(const Options& options, Lobby& lobby, LogSink& logging);

/// At a first boot while the option names another member: records that this member's data is new, so that it
/// can restart while the option is still set. Errors: kStorage.
Result<void> note_joined_survivor(const Options& options, const Disk& disk);

}  // namespace holdfast::server
