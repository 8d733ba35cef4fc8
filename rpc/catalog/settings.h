#pragma once

#include <string>
#include <vector>

#include "base/ip_network.h"

namespace holdfast::rpc {

/// The options of Consul's API.
struct ConsulSettings {
  std::string datacenter = "dc1";               ///< in lower case
  std::string user = {};                        ///< requests without credentials have this user's permissions
  std::vector<IpNetwork> trusted_proxies = {};  ///< their X-Forwarded-For header names the client
};

}  // namespace holdfast::rpc
