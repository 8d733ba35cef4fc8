#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>

#include "node/fair_task_queue.h"
#include "rpc/accounts/busy_prefixes.h"
#include "rpc/accounts/records.h"
#include "rpc/call_options.h"

namespace holdfast::node {
class Node;
}

namespace holdfast::rpc {

class Gate;

/// The accounts and clients that have used this member recently. Thread: the loop's.
class Accounts {
 public:
  /// Beyond this number, new addresses are combined under kOtherAddresses.
  static constexpr std::size_t kMaxClients = 20'000;
  static constexpr const char* kOtherAddresses = "(other)";
  /// Rates cover the current window and the previous window.
  static constexpr std::chrono::seconds kWindow{5};

  using Key = std::pair<UserId, std::string>;  ///< with an address
  /// Owners of a record: this object, and the callers, connections and leases that are charged to it.
  using Clients = std::map<Key, std::shared_ptr<ClientRecord>>;
  /// By the token's hash and the client's address. Owners of a record: this object, and the callers.
  using Tokens = std::map<std::pair<std::string, std::string>, std::shared_ptr<TokenRecord>>;

  Accounts(const node::Node& node, const Gate& gate, node::FairTaskQueue& answers, Instant now);

  /// Finds the record that the caller is charged to, and caches it in the caller.
  ClientRecord& identify(const Caller& caller);
  /// The same for a user who is named in a login. The caller's connection is not affected.
  std::shared_ptr<ClientRecord> client_of(UserId user, const Caller& caller);
  /// The number of connections of the user's account, or of the caller's account if `user` is zero.
  std::size_t connections_of(UserId user, const Caller& caller);

  /// Notices when several accounts compete for the event loop.
  void note_request(const Account& account, Instant now) {
    if (account.number != last_account_) note_other_account(account.number, now);
  }
  /// Charges a lease that this member has granted as the leader, until the lease ends.
  void add_lease(std::shared_ptr<ClientRecord> client, LeaseId lease, milliseconds ttl);

  /// Call this several times per second. It starts new windows, and forgets idle clients.
  void advance(Instant now);

  const Clients& clients() const { return clients_; }
  const std::map<Key, std::shared_ptr<Account>>& accounts() const { return accounts_; }
  const Tokens& tokens() const { return tokens_; }
  const BusyPrefixes& prefixes() const { return prefixes_; }
  BusyPrefixes& prefixes() { return prefixes_; }
  /// When the recent counts start.
  Instant recent_since() const { return previous_window_; }
  /// For the log: the user's name, or the address.
  std::string name_of_account(const Account& account) const;

 private:
  struct GrantedLease {
    LeaseId id;
    milliseconds ttl;
    std::shared_ptr<ClientRecord> client;
  };

  void resolve(const Caller& caller);
  void note_other_account(std::uint64_t account, Instant now);
  /// Examines the next `count` granted leases, and forgets those that have ended.
  void sweep_leases(std::size_t count);
  void forget_idle_clients();
  void forget_unused_tokens();

  const node::Node& node_;
  const Gate& gate_;
  node::FairTaskQueue& answers_;
  std::uint64_t last_number_ = 0;
  std::map<Key, std::shared_ptr<Account>> accounts_;
  Clients clients_;
  std::unordered_map<std::uint64_t, ClientRecord*> clients_by_number_;
  Tokens tokens_;
  std::deque<GrantedLease> leases_;
  BusyPrefixes prefixes_;
  std::uint64_t last_account_ = 0;  // of the newest request
  Instant previous_window_;
  Instant current_window_;
};

}  // namespace holdfast::rpc
