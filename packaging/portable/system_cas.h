#pragma once

#include <unistd.h>

/// Returns: the path of the host's CA bundle, or Debian's path if the host has none. Debian's OpenSSL and
/// libcurl only look in Debian's locations.
static inline const char* system_ca_file(void) {
  static const char* const kFiles[] = {
      "/etc/ssl/certs/ca-certificates.crt",  // Debian, Ubuntu, Alpine, Arch
      "/etc/pki/tls/certs/ca-bundle.crt",    // RHEL, Fedora, Amazon Linux
      "/etc/ssl/ca-bundle.pem",              // SUSE
  };
  for (size_t i = 0; i < sizeof kFiles / sizeof *kFiles; ++i) {
    if (access(kFiles[i], R_OK) == 0) return kFiles[i];
  }
  return kFiles[0];
}
