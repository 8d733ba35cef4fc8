#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "server/start/facts.h"

/// The outputs of the Planner. If an action fails and StartFacts has no place for the error, the start fails.
namespace holdfast::server::action {

// These actions collect facts.

struct Inspect {
  bool creates = false;  ///< the directory and a log without an identity, if they are missing
};
/// Lists --backup-dir, and verifies the file in `restore` if there is one.
struct ReadBackups {
  std::filesystem::path restore;
};
/// One round of inquiries. From then on, the peer port describes this process with `self`.
struct AskPeers {
  node::MemberReport self;
  std::vector<std::string> addresses;
};
/// Reads the membership of the cluster in --join or --join-peers.
struct AskCluster {
  Duration within;
};
struct Discover {};
/// Pauses briefly, and reports the reason.
struct Wait {
  std::string reason;
};

// These actions change the data directory durably.

struct SetAside {
  bool renames_directory = false;  ///< if possible; otherwise the databases move into a subdirectory
};
/// Deletes the databases of a member that has not seen its cluster start.
struct Clear {};
struct RemoveFile {
  const char* name;
};
struct MarkUnusable {
  std::string reason;
};
/// See forced_founding.h. The digest of the backup completes the record.
struct Force {
  ForcedRecord record;
};

// These actions end the start.

/// Runs the member in the directory.
struct Resume {
  bool vacuums = false;
};
/// Runs a new member. Its identity is stored once its ports are bound.
struct Create {
  storage::Identity identity;
  std::optional<Backup> backup = {};
  std::optional<ForcedRecord> forced = {};  ///< lets it restart while --force-new-cluster names its survivor
};
struct Refuse {
  Error error;
};

using Action = std::variant<Inspect, ReadBackups, AskPeers, AskCluster, Discover, Wait, SetAside, Clear,
                            RemoveFile, MarkUnusable, Force, Resume, Create, Refuse>;

}  // namespace holdfast::server::action
