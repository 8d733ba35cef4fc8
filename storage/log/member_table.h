#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "raft/types.h"
#include "storage/identity.h"
#include "storage/sqlite/sqlite.h"

/// Table `members` of the log database: who took part, at one stage or another of the log.
namespace holdfast::storage {

/// When a membership held. Stored as text: DO NOT CHANGE THE WORDS.
inline constexpr std::string_view kFounding = "founding";  ///< before the first entry
inline constexpr std::string_view kAtBase = "base";        ///< as of the last compacted or installed entry

/// Returns: an empty membership if there is none of this stage.
raft::Membership read_members(Connection& connection, std::string_view stage);
/// Replaces the stage's rows. Requires: a transaction.
void write_members(Connection& connection, std::string_view stage, const raft::Membership& membership);
/// The CRC-32C of docs/internals/formats/log.md, "Chain", begun from `crc`.
std::uint32_t add_members(std::uint32_t crc, const raft::Membership& membership);

/// Table `founders` of the log database: who founded a cluster that this member came into later. It is made
/// when it is first needed. Returns: names and addresses, in their order; empty if they are not known.
/// Throws: StorageFailure if they do not match their checksums.
std::vector<raft::Member> read_founders(Connection& connection, ClusterId cluster);
/// Requires: a transaction.
void make_founder_table(Connection& connection);
/// Requires: a transaction, and no founders yet.
void write_founders(Connection& connection, ClusterId cluster, const std::vector<raft::Member>& founders);

/// Table `identity` of the log database, with the founding members. Throws: StorageFailure if they do not
/// match their checksum.
std::optional<Identity> read_identity(Connection& connection);
/// Requires: a transaction, and no identity yet.
void write_identity(Connection& connection, const Identity& identity);
/// Returns: 32 random hexadecimal digits.
std::string draw_data_id(Connection& connection);

}  // namespace holdfast::storage
