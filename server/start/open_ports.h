#pragma once

#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/logging.h"
#include "server/encryption.h"

namespace holdfast::server {

/// Warns, in one line, if other machines reach a port of this member without TLS. The last `plaintext_ports`
/// of `clients` never use TLS.
void warn_of_open_ports(const std::string& name, const std::vector<Endpoint>& clients,
                        const Endpoint& members, const PortEncryption& encryption, LogSink& logging,
                        std::size_t plaintext_ports = 0);

}  // namespace holdfast::server
