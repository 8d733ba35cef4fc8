#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/logging.h"
#include "rpc/auth/gate.h"
#include "rpc/auth/lease_needs.h"
#include "rpc/call_options.h"
#include "rpc/loop.h"
#include "rpc/methods.h"

namespace holdfast::rpc {

/// The clients that `auth enable` would break, while the cluster is in warn mode. Each entry is logged once
/// as event=would_refuse. Entries have four sources:
///
///     denied requests and shortened lists   reported by the gate; listed for ten minutes
///     open watches and observers            scanned repeatedly; listed until they are closed or permitted
///     leases with attachments               scanned repeatedly by the leader; listed until they expire
///     the DNS listener                      listed while --dns-user is unusable
///
/// The scans run in short slices, so their size does not delay requests. Thread: the loop's.
class WarnList {
 public:
  /// Limits the list, and the number of clients whose requests are remembered.
  static constexpr std::size_t kMaxEntries = 100;

  WarnList(Loop& loop, const node::Node& node, const Gate& gate) : loop_(loop), node_(node), gate_(gate) {}
  WarnList(const WarnList&) = delete;
  WarnList& operator=(const WarnList&) = delete;

  /// `logging` outlives the list.
  void log_to(LogSink& logging) { logging_ = &logging; }
  /// Runs one slice of each scan, and schedules the next slice.
  void scan();
  /// Returns "CLIENT: REASON" for each entry, followed by a note if entries are missing. The result is empty
  /// in other modes.
  std::vector<std::string> lines();

  /// `caller` is the identity of all DNS queries.
  void set_dns_caller(std::shared_ptr<const Caller> caller) { dns_caller_ = std::move(caller); }

  // These require warn mode.
  void add_denial(const Caller& caller, UserId user, const Error& denial);
  /// Adds an entry if the method's filter would remove something from `answer`.
  void check_list(const Caller& caller, UserId user, const Request& request, const Answer& answer);
  /// Remembers which client uses the leases that have no owner.
  void add_renewal(const Caller& caller, UserId user, std::span<const LeaseId> leases);

 private:
  friend class OpenRead;

  struct Recent {
    std::string reason;
    Instant last;
  };
  struct Ongoing {
    std::string reason;
    std::size_t count = 0;  ///< of the client's reads or leases that would be denied
  };
  using ByClient = std::map<std::string, Ongoing>;
  struct Read {
    const Caller* caller;
    UserId user;
    std::span<const Use> uses;
    Protocol protocol;
    std::uint64_t checked_at = 0;  ///< a revision of the permissions
    std::optional<ByClient::iterator> denied = {};
  };
  struct Renewer {
    std::string client;
    UserId user;
  };

  bool is_warning() const;
  std::string client_name(const Caller& caller, UserId user) const;
  void add_recent(const Caller& caller, UserId user, const std::string& reason);
  bool is_scanning() const;
  bool has_unchecked_reads() const;
  void scan_reads();
  void check_read(Read& read);
  void unlist(Read& read);
  void scan_leases();
  void check_lease(const lease::Lease& lease, LeaseNeeds& needs);
  void finish_lease_scan();
  std::string dns_problem() const;
  void log(const std::string& client, const std::string& reason);

  Loop& loop_;
  const node::Node& node_;
  const Gate& gate_;
  LogSink* logging_ = nullptr;
  std::unique_ptr<Loop::Timer> next_scan_;

  std::map<std::string, Recent> recent_;  // by client
  std::optional<Instant> last_dropped_;   // when recent_ last had no room for a client

  std::list<Read> reads_;  // unchecked reads come first
  ByClient readers_;
  std::size_t rechecks_left_ = 0;  // of the running scan, which looks for clients that have logged in

  struct LeaseScan {
    std::optional<LeaseId> next;          // where the running scan continues
    ByClient found;                       // by the running scan
    std::optional<ByClient> result;       // of the last complete scan
    std::map<LeaseId, Renewer> renewers;  // pruned by the scan
  };
  LeaseScan leases_;

  std::shared_ptr<const Caller> dns_caller_;  // null: the member does not serve DNS
  std::string dns_problem_;
};

/// Registers a watch or an observer with the warn list for as long as this object lives.
class OpenRead {
 public:
  /// `caller` outlives this object. A null caller is the member itself, which needs no permission.
  OpenRead(WarnList& list, const Caller* caller, Protocol protocol, UserId user, std::vector<Use> uses);
  ~OpenRead();
  OpenRead(const OpenRead&) = delete;
  OpenRead& operator=(const OpenRead&) = delete;

  std::span<const Use> uses() const { return uses_; }

 private:
  WarnList& list_;
  const std::vector<Use> uses_;
  const std::list<WarnList::Read>::iterator entry_;
};

}  // namespace holdfast::rpc
