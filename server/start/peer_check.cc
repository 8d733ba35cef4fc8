#include "server/start/peer_check.h"

#include <utility>

#include "tls/shared_ca.h"

namespace holdfast::server {

namespace {

std::string describe(const tls::SharedCa& shared) {
  using Kind = tls::SharedCa::Kind;
  const std::string name = '"' + shared.name + '"';
  const std::string peer_ca = "the CA \"" + shared.peer_ca + "\" in --peer-ca";
  if (shared.kind == Kind::kServerCertificate) {
    return "the certificate " + name + " in --cert chains to " + peer_ca +
           ", so the peer port accepts certificates that were issued for the client port";
  }
  return "the CA " + name + " in --client-ca " +
         (shared.kind == Kind::kSameKey ? "has the same key as " : "chains to ") + peer_ca +
         ", so a client certificate can authenticate as a member";
}

}  // namespace

PeerCheck::PeerCheck(const Options& options, const PortEncryption& encryption, LogSink& logging)
    : encryption_(encryption),
      logging_(logging),
      requires_secret_(!options.peer_secret.empty() && !options.is_peer_secret_optional),
      has_peer_ca_(encryption.members.credentials && !options.peer_tls.is_automatic) {
  if (requires_secret_ || !has_peer_ca_ || !encryption_.clients.credentials) return;
  for (const net::Encryption* port : {&encryption_.clients, &encryption_.members})
    port->credentials->on_reload([this] { compare_certificates(); });
  compare_certificates();
}

PeerCheck::~PeerCheck() {
  for (const net::Encryption* port : {&encryption_.clients, &encryption_.members}) {
    if (port->credentials) port->credentials->on_reload({});
  }
}

rpc::PeerAuthentication PeerCheck::result(Instant now) {
  if (requires_secret_ || !has_peer_ca_) return {requires_secret_};
  for (const net::Encryption* port : {&encryption_.clients, &encryption_.members}) {
    if (port->credentials) port->credentials->reload_if_changed(now);
  }
  return {encryption_.members.use == net::Encryption::Use::kRequired && shared_ca_.empty(), shared_ca_};
}

void PeerCheck::compare_certificates() {
  const auto shared =
      tls::find_shared_ca(encryption_.clients.credentials->pem(), encryption_.members.credentials->pem());
  const std::string before = std::exchange(shared_ca_, shared ? describe(*shared) : "");
  if (!shared || shared_ca_ == before) return;
  logging_.write(
      LogLevel::kWarn, "shared_ca",
      {{"explanation", shared_ca_ + "; use a --peer-ca that signs only peer certificates, or start all "
                                    "members with --peer-secret-file"}});
}

}  // namespace holdfast::server
