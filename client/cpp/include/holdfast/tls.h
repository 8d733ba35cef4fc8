#pragma once

#include <string>

namespace holdfast::client {

/// How connections to the members are encrypted, and who knows whom. Files are PEM, and read again when they
/// have changed.
struct TlsOptions {
  /// kDefault: required if anything else is given here, else off. kOptional: members that have no TLS are
  /// talked to in plaintext, for the time in which a cluster moves to it.
  enum class Use { kDefault, kOff, kOptional, kRequired };
  Use use = Use::kDefault;

  /// What is not given below is taken from here, as far as it is there: ca.pem, cert.pem, key.pem, crl.pem.
  /// `holdfast cert client` makes such a directory.
  std::string certs = {};
  /// Authorities of which a member's certificate has to be; none: those that the system trusts.
  std::string ca = {};
  std::string cert =
      {};  ///< this program's own, with the authorities in between; for members that ask for it
  std::string key = {};
  std::string crl = {};   ///< certificates that were revoked
  bool auto_tls = false;  ///< takes any certificate: for members that were started with --auto-tls
};

}  // namespace holdfast::client
