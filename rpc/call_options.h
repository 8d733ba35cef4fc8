#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/fair_task_queue.h"
#include "rpc/accounts/records.h"
#include "state/command.h"

namespace holdfast::rpc {

/// Who asks: one for each connection. It goes with every call, to whichever member answers it.
struct Caller {
  std::string address = {};  ///< "host:port" that the connection comes from
  /// What a verified certificate calls the client; empty without one.
  std::string user = {};                ///< its common name
  std::vector<std::string> names = {};  ///< its other ones, each with its kind: "dns:web-1.svc"
  std::uint64_t connection = 0;         ///< for fair shares; ServiceContext::admit() chooses it

  // A connection has another Caller for the token that its calls show: Gate::with_token().
  std::string token_hash = {};  ///< empty: it shows none
  Index token_index = {};       ///< of the entry that made the token, as the token says
  bool lasts = false;           ///< one stream or wait, which goes on when the token has ended
  mutable UserId proven = {};   ///< whom the token stood for when it was last found
  mutable std::string last_token = {};
  mutable std::shared_ptr<const Caller> with_last_token = {};  ///< owners: this one and its calls

  /// For the audit log and the accounts: "host:port" of the client if `address` is "dns" or a trusted proxy.
  std::string client = {};
  mutable std::uint64_t proven_at = 0;  ///< the revision of the users and roles at which `proven` was set

  /// Null for a call that another member forwarded. Owners: the connection and its callers.
  std::shared_ptr<ConnectionRecord> link = {};
  /// The result of Accounts::identify().
  struct Charged {
    std::shared_ptr<ClientRecord> client;
    std::shared_ptr<TokenRecord> token;  ///< null without a token or without a link
    std::uint64_t revision;              ///< of the users and roles

    friend bool operator==(const Charged&, const Charged&) = default;
  };
  mutable Charged charged = {};

  friend bool operator==(const Caller&, const Caller&) = default;
};

/// How long a call that names no timeout may take.
constexpr milliseconds kDefaultCallTimeout{5000};

/// Whether a call that is the leader's to answer is passed on, or refused.
enum class Reach { kCluster, kThisMember };

/// How a call reached this member. kPeer: another member forwarded the call, and audits it.
enum class Protocol : std::uint8_t { kCapnp, kHttp, kEtcd, kDns, kPeer };

/// Makes a read wait for a change of its result. See docs/reference/http.md.
struct Wait {
  static constexpr milliseconds kDefaultLimit = std::chrono::minutes(1);

  Revision after;  ///< the `changed` revision of the previous response
  milliseconds limit = kDefaultLimit;
};

struct ReadTrace;

/// What goes with every call, whatever it asks for.
struct CallOptions {
  Duration timeout{kDefaultCallTimeout};  ///< at most limits::kMaxCallTimeout
  state::Stamp stamp;
  std::shared_ptr<const Caller> caller;  ///< owners: its connection and its calls; null: this member itself
  Reach reach = Reach::kCluster;
  /// Only the leader of this term is to take it; zero: any leader. So a write that was passed on cannot
  /// overtake one that the same leader refused in an earlier term.
  Term term;
  /// A refusal is not confirmed with the leader first: the caller needs its answer before start() returns.
  bool at_once = false;
  Protocol protocol = Protocol::kCapnp;
  /// The call waits on this member, so this field is not forwarded. `timeout` then applies to each read.
  std::optional<Wait> wait = {};

  /// Receives the details of a read, if the protocol times its response. Owners: the request and its calls.
  std::shared_ptr<ReadTrace> trace = {};

  std::uint64_t connection() const { return caller ? caller->connection : 0; }
  /// The owner of the call's work in the fair queue.
  node::FairTaskQueue::Owner share() const {
    if (!caller) return {};
    const ClientRecord* client = caller->charged.client.get();
    // HTTP writes its responses for the connection's caller, which has no token.
    if (caller->link && (client == nullptr || !client->account->user)) client = caller->link->client();
    if (client == nullptr) return {caller->connection};
    return {caller->connection, client->account->number, client->number};
  }
  UserId token_user() const { return caller ? caller->proven : UserId(); }
};

}  // namespace holdfast::rpc
