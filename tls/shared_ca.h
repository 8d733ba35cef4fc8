#pragma once

#include <optional>
#include <string>

namespace holdfast::tls {

/// The certificates of one port, in PEM. An empty text: the port has no such file.
struct PortCertificates {
  std::string chain = {};        ///< the member's certificate, followed by its intermediate CAs
  std::string authorities = {};  ///< the trusted CAs
};

/// A certificate of the client port that the peer port trusts too.
struct SharedCa {
  enum class Kind {
    kSameKey,            ///< a client CA has the key of a peer CA
    kClientCaBelow,      ///< a client CA chains to a peer CA
    kServerCertificate,  ///< the member's certificate for the client port chains to a peer CA
  };
  Kind kind;
  std::string name;     ///< of the client port's certificate
  std::string peer_ca;  ///< the name of the CA that the peer port trusts
};

/// Compares keys and signatures, and builds chains from every certificate of both ports. Validity periods are
/// ignored, because a CA can be renewed with the same key.
///
/// A peer CA below a client CA is not reported, because the peer port trusts nothing above its own CAs.
std::optional<SharedCa> find_shared_ca(const PortCertificates& clients, const PortCertificates& peers);

}  // namespace holdfast::tls
