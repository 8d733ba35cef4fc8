#include "client/cpp/link/name_lookup.h"

#include <algorithm>
#include <utility>

#include "base/endpoint.h"
#include "net/resolve.h"

namespace holdfast::sdk {

bool needs_lookup(const std::string& endpoint) {
  const auto parsed = parse_endpoint(endpoint);
  return parsed && net::known_addresses(parsed->host).empty();
}

kj::Promise<Result<std::vector<std::string>>> look_up_ips(net::EventLoop& loop, const std::string& endpoint) {
  auto result = kj::newPromiseAndFulfiller<Result<std::vector<std::string>>>();
  auto deliver = [fulfiller = kj::mv(result.fulfiller)](const Result<net::Addresses>& found) mutable {
    if (!found) return fulfiller->fulfill(fail(found.error()));
    std::vector<std::string> ips;
    for (const auto& address : *found) {
      std::string ip = address.to_string();
      if (std::ranges::find(ips, ip) == ips.end()) ips.push_back(std::move(ip));
    }
    fulfiller->fulfill(std::move(ips));
  };
  asio::use_service<net::Resolver>(loop.io()).resolve(parse_endpoint(endpoint)->host, std::move(deliver));
  return kj::mv(result.promise);
}

}  // namespace holdfast::sdk
