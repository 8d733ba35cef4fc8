#include "server/peer_secret_watch.h"

#include <utility>

#include "base/text.h"
#include "server/options/security_options.h"
#include "tls/sha256.h"

namespace holdfast::server {

namespace {

constexpr milliseconds kPeerSecretRefresh{1000};
constexpr std::size_t kFingerprintBytes = 4;

std::string fingerprint_of(const std::string& secret) {
  if (secret.empty()) return "none";
  tls::Sha256 digest;
  digest.add(secret);
  std::string text;
  for (const char byte : digest.finish().substr(0, kFingerprintBytes))
    text += hex(static_cast<unsigned char>(byte), 2);
  return text;
}

}  // namespace

PeerSecretWatch::PeerSecretWatch(net::EventLoop& loop, const Options& options, LogSink& logging)
    : files_(options.peer_secret_files), logging_(logging), keyring_(options.peer_secret), alarm_(loop) {
  if (files_.extra.empty()) return;
  log_secrets();
  reread_later();
}

void PeerSecretWatch::reread_later() {
  alarm_.set_after(kPeerSecretRefresh, [this] {
    reread();
    reread_later();
  });
}

void PeerSecretWatch::reread() {
  auto secrets = read_peer_secrets(files_);
  if (!secrets) {
    if (std::exchange(logged_error_, secrets.error().message) != secrets.error().message)
      logging_.write(LogLevel::kWarn, "peer_secrets_not_read", {{"error", logged_error_}});
    return;
  }
  if (std::exchange(logged_error_, {}).empty() && *secrets == keyring_.secrets()) return;
  keyring_.replace(*std::move(secrets));
  log_secrets();
}

void PeerSecretWatch::log_secrets() {
  const peer::Keyring::Secrets& secrets = keyring_.secrets();
  logging_.write(LogLevel::kInfo, "peer_secrets",
                 {{"primary", fingerprint_of(secrets.primary)}, {"extra", fingerprint_of(secrets.extra)}});
}

}  // namespace holdfast::server
