#include "tls/shared_ca.h"

#include <openssl/err.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "tls/certificates.h"
#include "tls/pem.h"

namespace holdfast::tls {
namespace {

std::vector<Certificate> parse_all(const std::string& pem) {
  auto certificates = certificates_in(pem);
  return certificates ? *std::move(certificates) : std::vector<Certificate>();
}

std::string display_name(X509& certificate) {
  const auto facts = read_certificates(to_pem(certificate));
  return facts ? facts->front().name : "";
}

bool has_same_key(const X509& one, const X509& other) {
  return X509_PUBKEY_eq(X509_get_X509_PUBKEY(&one), X509_get_X509_PUBKEY(&other)) == 1;
}

bool is_signed_by(X509& certificate, const X509& issuer) {
  return X509_NAME_cmp(X509_get_issuer_name(&certificate), X509_get_subject_name(&issuer)) == 0 &&
         X509_verify(&certificate, X509_get0_pubkey(&issuer)) == 1;
}

/// Follows issuers, and other certificates for the same key, upwards from `start`. Returns the first of
/// `trusted` that is reached, or null.
X509* find_trusted(X509& start, const std::vector<Certificate>& trusted,
                   const std::vector<Certificate>& others) {
  std::vector<X509*> reached = {&start};
  for (std::size_t next = 0; next < reached.size(); ++next) {
    X509& current = *reached[next];
    const auto is_next_link = [&current](const Certificate& candidate) {
      return has_same_key(current, *candidate) || is_signed_by(current, *candidate);
    };
    if (const auto found = std::find_if(trusted.begin(), trusted.end(), is_next_link); found != trusted.end())
      return found->get();
    for (const Certificate& other : others) {
      if (std::find(reached.begin(), reached.end(), other.get()) == reached.end() && is_next_link(other))
        reached.push_back(other.get());
    }
  }
  return nullptr;
}

std::optional<SharedCa> compare_ports(const PortCertificates& clients, const PortCertificates& peers) {
  const auto trusted = parse_all(peers.authorities);
  const auto others = parse_all(clients.authorities + '\n' + clients.chain + '\n' + peers.chain);
  for (const Certificate& client_ca : parse_all(clients.authorities)) {
    if (X509* const peer_ca = find_trusted(*client_ca, trusted, others)) {
      return SharedCa{
          has_same_key(*client_ca, *peer_ca) ? SharedCa::Kind::kSameKey : SharedCa::Kind::kClientCaBelow,
          display_name(*client_ca), display_name(*peer_ca)};
    }
  }
  const auto served = parse_all(clients.chain);
  const auto own = parse_all(peers.chain);
  // A member that uses its peer key on both ports has no second credential for the peer port.
  if (served.empty() || own.empty() || has_same_key(*served.front(), *own.front())) return std::nullopt;
  X509* const peer_ca = find_trusted(*served.front(), trusted, others);
  if (peer_ca == nullptr) return std::nullopt;
  return SharedCa{SharedCa::Kind::kServerCertificate, display_name(*served.front()), display_name(*peer_ca)};
}

}  // namespace

std::optional<SharedCa> find_shared_ca(const PortCertificates& clients, const PortCertificates& peers) {
  auto shared = compare_ports(clients, peers);
  ERR_clear_error();  // a mismatched signature in OpenSSL's error queue would fail the next handshake
  return shared;
}

}  // namespace holdfast::tls
