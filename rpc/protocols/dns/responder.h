#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/callback.h"
#include "base/logging.h"
#include "base/time.h"
#include "rpc/methods.h"
#include "rpc/protocols/dns/message.h"
#include "rpc/protocols/dns/rate_limit.h"
#include "rpc/protocols/dns/service_records.h"
#include "rpc/protocols/dns/zone.h"

namespace holdfast::rpc {
struct Caller;
class ProtocolContext;
class CallSequence;
}  // namespace holdfast::rpc

namespace holdfast::rpc::dns {

/// Answers queries from this member's own state, which it asks for through the call layer. Destroying it
/// drops the queries that wait. Thread: the loop's.
class Responder {
 public:
  /// Looks up a host name outside the domain. `done` runs once, maybe immediately. If the lookup fails, it
  /// receives no addresses.
  using HostLookup = std::function<void(const std::string& host, Callback<void(std::vector<Address>)> done)>;

  struct Settings {
    Zone::Settings zone = {};
    std::string user = {};  ///< whose rights queries have; empty: nobody's
    std::size_t rate = 0;   ///< see RateLimit
    std::size_t max_udp_bytes = kMaxDatagramBytes;
    milliseconds max_stale = {};  ///< zero: no limit
    HostLookup look_up_host =
        {};  ///< empty: no lookups. Must not call back after the responder is destroyed.
    std::uint64_t seed = 0;
  };
  /// Gets the reply, once and maybe at once; an empty one if there is none.
  using Send = Callback<void(std::string reply)>;

  Responder(ProtocolContext& context, Settings settings, LogSink& logging);
  ~Responder();
  Responder(const Responder&) = delete;
  Responder& operator=(const Responder&) = delete;

  /// Records that the member's state contains every write that was acknowledged before `time`.
  void caught_up(Instant time) { caught_up_to_ = time; }

  /// `to`: where it came in.
  void answer_datagram(std::string_view bytes, const Address& from, std::uint16_t from_port,
                       const Address& to, Send send);
  /// For a new connection over TCP, which takes turns with all other clients. Owners: it and its calls.
  std::shared_ptr<const Caller> admit(std::string client = {});
  /// Requires: the connection's last query has been answered.
  void answer_on_connection(std::string_view bytes, std::shared_ptr<const Caller> connection,
                            const Address& to, Send send);

 private:
  struct Pending;

  void answer(Query query, std::shared_ptr<const Caller> caller, const Address& to, Send send);
  /// Returns: the reason why the member's state must not be served now, if there is one.
  std::optional<ExtendedError> check_staleness();
  void list_services(std::unique_ptr<Pending> pending);
  void find_node(std::unique_ptr<Pending> pending);
  /// Passes the result to `use`, and continues with follow_alias().
  void ask(Request request, std::unique_ptr<Pending> pending,
           std::function<void(const Answer&, Resolution&)> use);
  void follow_alias(std::unique_ptr<Pending> pending);
  void finish(Pending& pending);
  /// Adds the records of what is listed.
  void add_services(const ListedInstances& listed, Services& services);
  std::string refuse(const Query& query);
  /// Each warning is written once a minute at most.
  bool is_warning_due(const std::string& subject);

  ProtocolContext& context_;
  const Settings settings_;
  LogSink& logging_;
  const Instant started_;
  const std::shared_ptr<const Caller> datagrams_;  // one share of the loop for all of them

  Zone zone_;
  RateLimit rate_limit_;
  RecordCache cache_;
  std::optional<Instant> caught_up_to_;
  std::size_t waiting_ = 0;  // queries, for their turn
  std::set<std::string> warned_;
  Instant warned_until_ = {};
  std::unique_ptr<CallSequence> calls_;
};

}  // namespace holdfast::rpc::dns
