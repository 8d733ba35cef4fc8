#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"

/// The names in a data directory: docs/internals/formats/log.md. DO NOT CHANGE THEM.
namespace holdfast::storage {

class Files;

inline constexpr const char* kLogFile = "log.db";
inline constexpr const char* kFirstCheckpointFile = "state.db";  ///< of a member that installed none yet
inline constexpr const char* kDoubtFile = "in-doubt";            ///< see storage/log/doubt_file.h
inline constexpr const char* kBallastFile = "ballast";
inline constexpr const char* kReserveFile = "reserve";
inline constexpr const char* kVacuumedFile = "vacuumed.db";  ///< a database that is being written anew
inline constexpr const char* kUnusableFile = "unusable";     ///< says why no member may start here any more
// Of a member that founds a new cluster alone: server/start/forced_founding.h.
inline constexpr const char* kNewClusterFile = "new-cluster.db";  ///< a backup of its state
inline constexpr const char* kForcedFile = "forced";              ///< says that it is whole, and who founds
inline constexpr const char* kSetAside =
    "set-aside";  ///< the data of a member that was removed; then -2, -3...
inline constexpr const char* kBeingSetAside =
    "being-set-aside";                              ///< the same, while files still move into it
inline constexpr const char* kFreshLink = "-link";  ///< appended to a link's name until it takes its place

/// A checkpoint that was received, and goes on being written as this member's own.
std::string checkpoint_file_name(Index at);
/// A copy of a checkpoint, for others to read.
std::string copy_file_name(Index at);
/// A checkpoint on its way in.
std::string incoming_file_name(Index at);
/// A backup that is being written or read. `number` tells those of one process apart.
std::string backup_file_name(std::uint64_t number);

/// True for log and checkpoints, with what SQLite writes beside them.
bool is_database_file(std::string_view name);

/// Removes what an earlier process has left behind: copies, what was only half received, and checkpoints
/// other than `checkpoint_file`, the one that the log names (empty: kFirstCheckpointFile). Durable when it
/// returns.
///
/// If the log names another checkpoint, kFirstCheckpointFile becomes a symbolic link to it, so that people
/// find the state under one name. The store itself never opens that link, and does without it where none can
/// be made. Throws: StorageFailure.
void remove_strays(Files& files, const std::string& directory, const std::string& checkpoint_file);

/// Removes the checkpoint `before` once the log names `checkpoint_file`, and lets kFirstCheckpointFile lead
/// to that one. After a crash at any step remove_strays() does the rest. Throws: StorageFailure.
void retire_checkpoint(Files& files, const std::string& directory, const std::string& before,
                       const std::string& checkpoint_file);

}  // namespace holdfast::storage
