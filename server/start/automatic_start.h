#pragma once

#include <cstddef>
#include <filesystem>
#include <optional>
#include <utility>

#include "base/logging.h"
#include "server/start/lobby.h"
#include "server/start/new_member.h"

/// The start of a member with automatic membership. The decisions are in node/membership/admission.h.
namespace holdfast::server {

/// The number in --member-count-file.
class MemberCount {
 public:
  /// `logging` must outlive this object.
  MemberCount(std::filesystem::path file, LogSink& logging) : file_(std::move(file)), logging_(logging) {}

  /// Reads the file again if the last read is old. Keeps the last valid number while the file is invalid.
  std::size_t at(Instant now);
  void warn_if_below(std::size_t size, Instant now);

 private:
  const std::filesystem::path file_;
  LogSink& logging_;
  std::size_t count_ = raft::kMaxVoters;  // A number that is too high only makes a member wait.
  Instant next_read_;
  WaitReminder reminder_;
  WaitReminder low_reminder_;
};

/// Waits until this process may bootstrap or join a cluster.
/// `removed` describes the member in the data directory, if that member was removed.
/// Errors: as new_member() and Lobby::open().
Result<NewMember> await_admission(const Options& options, const std::optional<node::MemberReport>& removed,
                                  Lobby& lobby, LogSink& logging);

/// Moves the databases into a directory inside the data directory. Errors: kStorage.
Result<void> set_member_aside(const Options& options, LogSink& logging);

}  // namespace holdfast::server
