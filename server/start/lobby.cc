#include "server/start/lobby.h"

#include <array>
#include <asio/buffer.hpp>
#include <string_view>
#include <utility>

#include "net/http_date.h"
#include "net/kj_time.h"
#include "state/feature_level.h"

namespace holdfast::server {

namespace {

constexpr milliseconds kLobbyPause{300};
// A new connection closes the oldest connection beyond this number.
constexpr std::size_t kMaxLobbyProbes = 32;

std::string probe_response(std::string_view request, const std::string& reason) {
  const std::string_view target = request.substr(request.find(' ') + 1);
  const bool is_liveness = target.starts_with("/livez");
  const std::string body = is_liveness ? "ok" : reason + "\n";
  return std::string("HTTP/1.1 ") + (is_liveness ? "200 OK" : "503 Service Unavailable") +
         "\r\nDate: " + std::string(net::http_date()) +
         "\r\nContent-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n"
         "Connection: close\r\nContent-Length: " +
         std::to_string(body.size()) + "\r\n\r\n" + body;
}

}  // namespace

struct Lobby::ProbeConnection {
  explicit ProbeConnection(net::Socket accepted) : socket(std::move(accepted)) {}

  net::Socket socket;
  std::array<char, 4096> request{};
};

Result<void> Lobby::open(node::MemberReport self) {
  self_ = std::move(self);
  if (transport_) return {};
  peer::Options peer_options;
  peer_options.self.name = self_.name;
  peer_options.self.is_waiting = true;
  peer_options.listen = options_.peer_listen;
  peer_options.encryption = encryption_.members;
  peer_options.secret = {options_.peer_secret, options_.is_peer_secret_optional};
  auto transport = peer::Transport::open(loop_, std::move(peer_options), logging_);
  if (!transport) return fail(transport.error().code, "--peer-listen: " + transport.error().message);
  transport_ = *std::move(transport);
  peer::Events events;
  events.inquired = [this](const node::MemberReport& /*inquiry*/,
                           Callback<void(node::MemberReport)> respond) { respond(self_); };
  transport_->start(std::move(events), {}, state::kSupportedLevel);

  auto listeners = listen_on(options_.pages_listen, loop_, {},
                             [this](net::Socket socket) { serve_probe(std::move(socket)); });
  if (!listeners) return fail(listeners.error().code, "--pages-listen: " + listeners.error().message);
  page_listeners_ = *std::move(listeners);
  // The wait for admission has no limit, and the operator may start the next member only after this one.
  if (!options_.automatic.address.empty())
    ready_.set_after(StatusReport::kWaitForLeader, [this] { manager_.ready(); });
  return {};
}

void Lobby::close() {
  ready_.cancel();
  transport_.reset();
  page_listeners_.clear();
  for (const auto& probe : std::exchange(probes_, {})) probe->socket.close();
}

node::MemberReports Lobby::ask(const std::vector<std::string>& addresses) {
  auto round = kj::newPromiseAndFulfiller<node::MemberReports>();
  transport_->ask(addresses, self_,
                  [&round](node::MemberReports reports) { round.fulfiller->fulfill(std::move(reports)); });
  return loop_.run_until(kj::mv(round.promise));
}

void Lobby::wait(const std::string& reason) {
  reason_ = reason;
  manager_.show("waiting: " + reason);
  if (reminder_.is_due(loop_.now(), reason))
    logging_.write(LogLevel::kWarn, "member_waiting", {{"name", self_.name}, {"reason", reason}});
  loop_.run_until(loop_.timer().afterDelay(net::to_kj(kLobbyPause)));
}

/// The regular HTTP server needs a node. A probe is one small request, so a single read is enough.
void Lobby::serve_probe(net::Socket socket) {
  if (probes_.size() == kMaxLobbyProbes) {
    probes_.front()->socket.close();
    probes_.pop_front();
  }
  const auto probe = probes_.emplace_back(std::make_shared<ProbeConnection>(std::move(socket)));
  const auto respond = [probe, reason = reason_](asio::error_code error, std::size_t bytes) {
    const std::string response = probe_response({probe->request.data(), bytes}, reason);
    if (!error) probe->socket.write_some(asio::buffer(response), error);
    probe->socket.shutdown_send();
  };
  probe->socket.async_open([probe, respond](asio::error_code error) {
    if (!error) probe->socket.async_read_some(asio::buffer(probe->request), respond);
  });
}

}  // namespace holdfast::server
