#include "server/start/open_ports.h"

#include "net/resolve.h"
#include "server/listening.h"

namespace holdfast::server {

namespace {

using Use = net::Encryption::Use;

constexpr const char* kNotEncrypted =
    "connections to these ports are not encrypted, and anyone who can reach them can read and change all "
    "data; start the member with --certs DIR (see \"holdfast cert member\"), or with --auto-tls and "
    "--auto-peer-tls, which encrypt connections but do not authenticate them";
constexpr const char* kOptional =
    "these ports accept plaintext as well as TLS, from anyone who can reach them; once all clients and "
    "members use TLS, remove --tls optional and --peer-tls optional";

}  // namespace

void warn_of_open_ports(const std::string& name, const std::vector<Endpoint>& clients,
                        const Endpoint& members, const PortEncryption& encryption, LogSink& logging,
                        std::size_t plaintext_ports) {
  std::vector<Endpoint> open;
  const char* explanation = kOptional;
  const auto look_at = [&](const Endpoint& endpoint, Use use) {
    if (use == Use::kRequired || net::is_loopback(endpoint)) return;
    open.push_back(endpoint);
    if (use == Use::kOff) explanation = kNotEncrypted;
  };
  for (std::size_t index = 0; index < clients.size(); ++index)
    look_at(clients[index], index + plaintext_ports < clients.size() ? encryption.clients.use : Use::kOff);
  look_at(members, encryption.members.use);
  if (open.empty()) return;
  logging.write(LogLevel::kWarn, "open_port",
                {{"name", name}, {"ports", to_text(open)}, {"explanation", explanation}});
}

}  // namespace holdfast::server
