#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// Every bound a user can meet, in one place. They are checked at the door (rpc/) and again on the encoded
/// entry where it is proposed (node/); an error says the number that it ran into.
namespace holdfast::limits {

constexpr std::size_t kKiB = 1024;
constexpr std::size_t kMiB = 1024 * kKiB;

// What a client sends.
constexpr std::size_t kMaxKeyBytes = 128 * kKiB;
constexpr std::size_t kMaxRequestBytes = kMiB + kMiB / 2;  // keys and values of one write, unless options say
constexpr std::size_t kMostRequestBytes = 12 * kMiB;       // what options may say
constexpr std::size_t kMaxNameBytes = 1 * kKiB;            // locks, services, instance ids, owners, tags
constexpr std::size_t kMaxAddressBytes = 256;
constexpr std::size_t kMaxTags = 1024;
constexpr std::size_t kMaxMetadataPairs = 1024;
constexpr std::size_t kMaxMetadataBytes = 4 * kKiB;  // one key or value
constexpr std::size_t kMaxLeasesPerCall = 10'000;
constexpr std::size_t kMaxEtcdTransactionOperations = 128;  // and comparisons, unless options say
constexpr std::size_t kMostTransactionOperations = 10'000;  // the default of the native API
constexpr std::size_t kMostTransactionNesting = 8;          // what kMaxNesting leaves to an answer
constexpr std::size_t kMostComparedKeys = 1'000'000;        // by all comparisons of a transaction
constexpr std::chrono::milliseconds kMinLeaseTtl{100};
constexpr std::chrono::milliseconds kMaxLeaseTtl{std::chrono::seconds{9'000'000'000}};
constexpr std::chrono::milliseconds kMaxCallTimeout{std::chrono::minutes{10}};

// Users and roles.
constexpr std::size_t kMaxUsers = 10'000;
constexpr std::size_t kMaxRoles = 1'000;
constexpr std::size_t kMaxGrants = 256;  // roles of a user, names of its certificates, rights of a role
constexpr std::size_t kMaxTokens = 100'000;
constexpr std::size_t kMaxPasswordBytes = 1 * kKiB;
constexpr std::chrono::minutes kLoginTtl{5};
constexpr std::size_t kMaxJwtBytes = 16 * kKiB;
constexpr std::size_t kMaxIssuers = 100;
constexpr std::size_t kMaxIssuerKeys = 32;
constexpr std::size_t kMaxIssuerKeyIdBytes = 256;
constexpr std::size_t kMaxIssuerKeyBytes = 2 * kKiB;
constexpr std::size_t kMaxKeySetBytes = 256 * kKiB;
constexpr std::chrono::days kMaxKeyOverlap{366};

// What crosses a wire.
constexpr std::size_t kMaxEntryBytes = 16 * kMiB;
constexpr std::size_t kMaxClientFrameBytes = 4 * kMiB;   // to a member, unless options allow larger requests
constexpr std::size_t kMaxAnswerFrameBytes = 32 * kMiB;  // to a client
constexpr std::size_t kMaxPeerFrameBytes = 32 * kMiB;
constexpr std::uint32_t kMaxFrameSegments = 64;
constexpr int kMaxNesting = 32;
constexpr std::size_t kMaxReadPageBytes = 1 * kMiB;
constexpr std::size_t kMaxReadPageEntries = 10'000;
constexpr std::size_t kMaxListPageBytes = 512 * kKiB;  // one item may exceed it
constexpr std::size_t kMaxListPageItems = 5'000;       // returned or examined
constexpr std::size_t kMaxAppendBytes = 1 * kMiB;  // entries in one AppendEntries; one entry may exceed it

// What one client or one node may hold in memory.
constexpr std::size_t kMaxConnections = 10'000;
constexpr std::size_t kMaxConnectionQueueBytes =
    8 * kMiB;  // replies queued before its calls are no longer read
constexpr std::size_t kMaxConnectionCallBytes = 8 * kMiB;  // calls being answered, per connection
constexpr std::size_t kMaxWatchesPerConnection = 10'000;
constexpr std::size_t kMaxWatchQueueBytes =
    1 * kMiB;  // events queued for one watcher before it reads history
constexpr std::size_t kMaxPendingProposals = 50'000;
constexpr std::size_t kMaxPendingProposalBytes = 64 * kMiB;

// The replicated machine.
constexpr std::size_t kSessionWindow = 1024;       // outcomes of one session kept until acknowledged
constexpr std::size_t kExpiryBatch = 256;          // leases ended by one command
constexpr std::size_t kRemovedAtOnce = 1'000'000;  // keys and other things removed by one command
// The same for the log entries of the first release:
constexpr std::size_t kLeaseEndBatch = 1024;

static_assert(kMostRequestBytes < kMaxEntryBytes);
static_assert(kMostRequestBytes + kMaxReadPageBytes < kMaxAnswerFrameBytes / 2);  // with what was replaced
static_assert(kMaxEntryBytes + kMaxAppendBytes < kMaxPeerFrameBytes);
static_assert(kMaxClientFrameBytes < kMaxPeerFrameBytes);
static_assert(kMaxReadPageBytes + kMaxRequestBytes < kMaxClientFrameBytes);
static_assert(kMaxClientFrameBytes <= kMaxConnectionQueueBytes);

/// A restore raises revisions and fencing tokens by at least this number, which is more than a cluster issues
/// between a backup and its loss. Ref: docs/internals/design.md#restore
constexpr std::uint64_t kRestoreJump = std::uint64_t{1} << 32;

}  // namespace holdfast::limits
