#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "base/callback.h"
#include "base/logging.h"
#include "base/time.h"
#include "rpc/dns/message.h"
#include "rpc/dns/rate_limit.h"
#include "rpc/dns/service_records.h"
#include "rpc/dns/zone.h"

namespace holdfast::rpc {
struct Caller;
struct ListedInstances;
struct ServiceContext;
class CallSequence;
}  // namespace holdfast::rpc

namespace holdfast::rpc::dns {

/// Answers queries from this member's own state, which it asks for through the call layer. Destroying it
/// drops the queries that wait. Thread: the loop's.
class Responder {
 public:
  struct Settings {
    Name domain = {};
    std::string user = {};  ///< whose rights queries have; empty: nobody's
    std::size_t rate = 0;   ///< see RateLimit
    std::uint64_t seed = 0;
  };
  /// Gets the reply, once and maybe at once; an empty one if there is none.
  using Send = Callback<void(std::string reply)>;

  Responder(ServiceContext& context, Settings settings, LogSink& logging);
  ~Responder();
  Responder(const Responder&) = delete;
  Responder& operator=(const Responder&) = delete;

  /// Until then every name of the domain is SERVFAIL: an old state would deny services that exist.
  void caught_up() { is_caught_up_ = true; }

  /// `to`: where it came in.
  void answer_datagram(std::string_view bytes, const Address& from, std::uint16_t from_port,
                       const Address& to, Send send);
  /// For a new connection over TCP, which takes turns with all other clients. Owners: it and its calls.
  std::shared_ptr<const Caller> admit();
  /// Requires: the connection's last query has been answered.
  void answer_on_connection(std::string_view bytes, std::shared_ptr<const Caller> connection,
                            const Address& to, Send send);

 private:
  void answer(Query query, std::shared_ptr<const Caller> caller, const Address& to, Send send);
  /// Adds the records of what is listed.
  void add_services(const ListedInstances& listed, Services& services);
  std::string refuse(const Query& query);
  /// Each warning is written once a minute at most.
  bool is_warning_due(const std::string& subject);

  ServiceContext& context_;
  const Settings settings_;
  LogSink& logging_;
  const std::shared_ptr<const Caller> datagrams_;  // one share of the loop for all of them

  Zone zone_;
  RateLimit rate_limit_;
  RecordCache cache_;
  bool is_caught_up_ = false;
  std::size_t waiting_ = 0;  // queries, for their turn
  std::set<std::string> warned_;
  Instant warned_until_ = {};
  std::unique_ptr<CallSequence> calls_;
};

}  // namespace holdfast::rpc::dns
