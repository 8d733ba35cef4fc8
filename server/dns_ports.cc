#include "server/dns_ports.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "net/byte_stream.h"
#include "rpc/auth/warn_list.h"

namespace holdfast::server {
namespace {

namespace dns = rpc::dns;

constexpr milliseconds kCatchUpTime{1000};
constexpr milliseconds kCatchUpPause{10};
constexpr milliseconds kMaxConfirmationInterval{1000};
constexpr std::size_t kLengthBytes = 2;  // before each message over TCP

/// Without the scope of a link-local one, and IPv4 as such also where a port of IPv6 took it.
dns::Address dns_address(const std::string& host) {
  return dns::parse_address(host.substr(0, host.find('%'))).value_or(dns::Address(4, '\0'));
}

}  // namespace

/// Its queries are answered one after the other, and the next is read when a reply has left: a client that
/// takes no replies holds one at most. It is closed when no reply has left for --handshake-timeout.
/// Ref: RFC 7766
class DnsPorts::Connection final : private net::ByteStream::Handler {
 public:
  using Place = std::list<Connection>::iterator;

  Connection(DnsPorts& ports, net::Socket socket)
      : ports_(ports),
        caller_(ports.responder_->admit(socket.remote().to_string())),
        local_(dns_address(socket.local().host)),
        stream_(std::move(socket), *this),
        closing_(ports.loop_) {}

  void start(Place place) {
    place_ = place;
    close_when_idle();
  }

 private:
  void received(std::string_view bytes) override {
    incoming_ += bytes;
    answer_next();
  }

  void fill(std::string& out) override {
    if (!reply_.empty()) {
      out = {static_cast<char>(reply_.size() >> 8U), static_cast<char>(reply_.size() & 0xffU)};
      out += std::exchange(reply_, {});
      is_leaving_ = true;
    } else if (std::exchange(is_leaving_, false)) {
      is_answering_ = false;
      ports_.connections_.splice(ports_.connections_.end(), ports_.connections_, place_);
      close_when_idle();
      answer_next();
      if (!is_answering_) stream_.set_reading(true);
    }
  }

  /// Nothing is read while a reply is owed, so a client that has ended its side has them all.
  void ended(const std::optional<Error>& /*why*/) override { close_soon(); }

  void answer_next() {
    if (is_answering_ || incoming_.size() < kLengthBytes) return;
    const std::size_t size = std::size_t{static_cast<unsigned char>(incoming_[0])} << 8U |
                             static_cast<unsigned char>(incoming_[1]);
    if (size > dns::kMaxDatagramBytes) {
      is_answering_ = true;
      stream_.set_reading(false);
      return close_soon();
    }
    if (incoming_.size() < kLengthBytes + size) return;
    is_answering_ = true;
    stream_.set_reading(false);
    ports_.responder_->answer_on_connection(std::string_view(incoming_).substr(kLengthBytes, size), caller_,
                                            local_, lifetime_.guard([this](std::string reply) {
                                              if (reply.empty()) return close_soon();
                                              reply_ = std::move(reply);
                                              stream_.write_soon();
                                            }));
    incoming_.erase(0, kLengthBytes + size);
  }

  void close_when_idle() {
    closing_.set_input_timeout(ports_.options_.handshake_timeout,
                               [this] { ports_.connections_.erase(place_); });
  }
  void close_soon() {
    closing_.set_after({}, [this] { ports_.connections_.erase(place_); });
  }

  DnsPorts& ports_;
  const std::shared_ptr<const rpc::Caller> caller_;  // owners: this and its call
  const dns::Address local_;

  Place place_;
  net::ByteStream stream_;
  std::string incoming_;
  std::string reply_;          // until the stream takes it
  bool is_answering_ = false;  // from a query's last byte until its reply has left
  bool is_leaving_ = false;    // the stream has the reply
  net::Alarm closing_;
  node::Lifetime lifetime_;
};

Result<std::unique_ptr<DnsPorts>> DnsPorts::open(const Options& options, net::EventLoop& loop,
                                                 LogSink& logging) {
  std::unique_ptr<DnsPorts> opened(new DnsPorts(options, loop, logging));
  DnsPorts& ports = *opened;
  net::Listener::Options listening;
  listening.logging = &logging;
  listening.max_connections = 2 * kMaxConnections;  // one that was closed counts for a moment longer
  auto listeners = listen_on(options.dns.listen, loop, listening,
                             [&ports](net::Socket socket) { ports.accept(std::move(socket)); });
  if (!listeners) return fail(listeners.error());
  ports.listeners_ = *std::move(listeners);
  for (const Endpoint& address : addresses_of(ports.listeners_)) {
    // One byte more tells a query that is too long.
    auto socket = DatagramSocket::open(
        loop, address, dns::kMaxDatagramBytes + 1,
        [&ports, number = ports.sockets_.size()](std::string_view bytes, const DatagramSocket::Path& path) {
          ports.received(*ports.sockets_[number], bytes, path);
        });
    if (!socket) return fail(socket.error());
    ports.sockets_.push_back(*std::move(socket));
  }
  return opened;
}

DnsPorts::DnsPorts(const Options& options, net::EventLoop& loop, LogSink& logging)
    : options_(options), loop_(loop), logging_(logging), hosts_(loop), next_attempt_(loop) {}

DnsPorts::~DnsPorts() = default;

void DnsPorts::start(rpc::ServiceContext& context, std::uint64_t seed) {
  const DnsOptions& given = options_.dns;
  const std::optional<dns::Name> domain = dns::parse_host_name(given.domain);
  INVARIANT(domain.has_value(), "the options were checked");
  dns::Responder::Settings settings{.zone = {domain.value_or(""), given.ttl, given.max_addresses},
                                    .user = given.user,
                                    .rate = given.rate,
                                    .max_udp_bytes = given.udp_bytes,
                                    .max_stale = given.max_stale,
                                    .seed = seed};
  if (!given.no_host_lookup) settings.look_up_host = std::bind_front(&HostCache::look_up, &hosts_);
  responder_ = std::make_unique<dns::Responder>(context.protocols, std::move(settings), logging_);
  context.gate.warn_list().set_dns_caller(responder_->admit());
  logging_.write(LogLevel::kInfo, "serving_dns",
                 {{"name", context.identity.name},
                  {"listen", to_text(addresses_of(listeners_))},
                  {"domain", given.domain}});
  catch_up(context.node);
}

void DnsPorts::catch_up(node::Node& node) {
  node.linearizable_read(kCatchUpTime,
                         lifetime_.guard([this, &node, began = loop_.now()](const Result<void>& confirmed) {
                           milliseconds pause = kCatchUpPause;
                           if (confirmed) {
                             responder_->caught_up(began);
                             if (options_.dns.max_stale == milliseconds(0)) return;
                             pause = std::min(options_.dns.max_stale / 4, kMaxConfirmationInterval);
                           }
                           next_attempt_.set_after(pause, [this, &node] { catch_up(node); });
                         }));
}

void DnsPorts::received(DatagramSocket& socket, std::string_view bytes, const DatagramSocket::Path& path) {
  if (!responder_) return;
  responder_->answer_datagram(bytes, dns_address(path.remote.address().to_string()), path.remote.port(),
                              dns_address(path.local.to_string()), [&socket, path](const std::string& reply) {
                                if (!reply.empty()) socket.reply(reply, path);
                              });
}

void DnsPorts::accept(net::Socket socket) {
  if (!responder_) return;
  if (connections_.size() == kMaxConnections) connections_.pop_front();
  connections_.emplace_back(*this, std::move(socket)).start(std::prev(connections_.end()));
}

}  // namespace holdfast::server
