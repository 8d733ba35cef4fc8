#include "server/probes/probe_run.h"

#include <ifaddrs.h>
#include <netinet/in.h>

#include <algorithm>
#include <span>
#include <utility>

namespace holdfast::server {

namespace {

constexpr int kMaxRedirects = 5;
constexpr std::size_t kMaxErrorBytes = 256;
constexpr milliseconds kOwnAddressesLifetime{5000};

IpAddress address_at(const void* bytes, std::size_t size) {
  return IpAddress::from_bytes({static_cast<const std::uint8_t*>(bytes), size});
}

/// Returns: false if the system could not list the interfaces.
bool refresh_own_addresses(ProbeTools& tools) {
  if (tools.loop.now() < tools.own_addresses_expire) return true;
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) return false;
  const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> owned(first, ::freeifaddrs);
  tools.own_addresses.clear();
  for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
    const sockaddr* const address = each->ifa_addr;
    if (address != nullptr && address->sa_family == AF_INET)
      tools.own_addresses.push_back(address_at(&reinterpret_cast<const sockaddr_in*>(address)->sin_addr, 4));
    if (address != nullptr && address->sa_family == AF_INET6)
      tools.own_addresses.push_back(
          address_at(&reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr, 16));
  }
  tools.own_addresses_expire = tools.loop.now() + kOwnAddressesLifetime;
  return true;
}

const char* action_of(const catalog::Check& check) {
  if (check.kind == catalog::Check::Kind::kTcp) return "TCP connect";
  if (check.kind == catalog::Check::Kind::kGrpc) return "gRPC check";
  return check.probe.uses_head ? "HTTP HEAD" : "HTTP GET";
}

}  // namespace

ProbeRun::ProbeRun(ProbeTools& tools, catalog::Shared<catalog::Check> check, rpc::MemberEndpoints members,
                   Done done)
    : tools_(tools),
      check_(std::move(check)),
      member_endpoints_(std::move(members)),
      done_(std::move(done)),
      remaining_(rpc::probe_timeout(check_->probe)) {}

void ProbeRun::start() {
  const auto origin = IpAddress::parse(check_->probe.origin);
  auto target = parse_target(*check_);
  if (!origin || !target) {
    return finish(rpc::ProbeOutcome{
        catalog::Health::kCritical,
        origin ? "The target of the check is not a valid URL or address; in a password, write @ as %40"
               : "The address that registered the check is unknown"});
  }
  origin_ = {*origin, check_->probe.is_local};
  for (const Endpoint& member : *member_endpoints_) members_.ports.insert(member.port);
  first_ = *target;
  visit(*std::move(target));
}

void ProbeRun::look_up(const std::string& host, Callback<void(std::vector<IpAddress>)> found) {
  if (const auto numeric = IpAddress::parse(host)) return found({*numeric});
  if (host == "localhost") {
    return found({IpAddress::parse("127.0.0.1").value(), IpAddress::parse("::1").value()});
  }
  tools_.hosts.look_up(host, lifetime_.guard([found = std::move(found)](const auto& results) mutable {
    std::vector<IpAddress> addresses;
    for (const rpc::dns::Address& result : results)
      addresses.push_back(address_at(result.data(), result.size()));
    found(std::move(addresses));
  }));
}

void ProbeRun::visit(ProbeTarget target) {
  target_ = std::move(target);
  if (tools_.allowed.is_off) {  // not even the name is looked up
    return refuse(target_.host,
                  reason_not_to_call(tools_.allowed, {}, origin_, {}, target_.port).value_or(""));
  }
  look_up(target_.host, [this](const std::vector<IpAddress>& resolved) {
    addresses_ = target_addresses(origin_, target_.host, resolved);
    const bool is_member_port = members_.ports.contains(target_.port);
    if (origin_.is_local || is_member_port) {
      if (!refresh_own_addresses(tools_)) return finish(std::nullopt);
      members_.own_addresses = tools_.own_addresses;
    }
    find_members(is_member_port ? 0 : member_endpoints_->size());
  });
}

void ProbeRun::find_members(std::size_t index) {
  if (index == member_endpoints_->size()) return choose_addresses();
  look_up((*member_endpoints_)[index].host, [this, index](const std::vector<IpAddress>& resolved) {
    members_.member_addresses.insert(members_.member_addresses.end(), resolved.begin(), resolved.end());
    find_members(index + 1);
  });
}

void ProbeRun::choose_addresses() {
  const auto refusal = [this](const IpAddress& address) {
    return reason_not_to_call(tools_.allowed, members_, origin_, address, target_.port);
  };
  const IpAddress first = addresses_.front();
  std::erase_if(addresses_, [&](const IpAddress& address) { return refusal(address).has_value(); });
  if (addresses_.empty()) return refuse(first.to_string(), refusal(first).value_or(""));
  send();
}

void ProbeRun::send() {
  CurlClient::Request request = probe_request(*check_, first_, target_);
  request.address = addresses_.front();
  request.timeout = std::chrono::ceil<milliseconds>(remaining_);
  request.connect_timeout = request.timeout / static_cast<milliseconds::rep>(addresses_.size());
  sent_ = tools_.loop.now();
  transfer_ = tools_.curl.send(std::move(request), [this](const auto& response) { receive(response); });
  if (!transfer_) finish(std::nullopt);
}

void ProbeRun::receive(const CurlClient::Response& response) {
  using Failure = CurlClient::Failure;
  using Kind = rpc::ProbeOutcome::Kind;
  constexpr catalog::Health kCritical = catalog::Health::kCritical;
  transfer_.reset();
  remaining_ -= tools_.loop.now() - sent_;
  if (response.failure == Failure::kLocal) return finish(std::nullopt);
  const bool is_silent = response.failure == Failure::kNoResponse;
  if (is_silent && addresses_.size() > 1 && remaining_ > Duration(0)) {
    addresses_.erase(addresses_.begin());
    return send();
  }
  if (response.failure != Failure::kNone) {
    const std::string called = Endpoint{addresses_.front().to_string(), target_.port}.to_string();
    // A target that has sent a redirect is reachable.
    return conclude({kCritical, printable(response.error, kMaxErrorBytes) + " (" + called + ")",
                     is_silent && redirects_ == 0 ? Kind::kUnreachable : Kind::kCompleted});
  }
  if (!is_redirect(*check_, response)) return conclude(evaluate_response(*check_, response));
  if (++redirects_ > kMaxRedirects)
    return conclude({kCritical, "more than " + std::to_string(kMaxRedirects) + " redirects"});
  auto next = redirect_target(target_, response.location);
  if (!next) return conclude({kCritical, "the target of a redirect is not a valid http or https URL"});
  visit(*std::move(next));
}

void ProbeRun::refuse(const std::string& host, const std::string& reason) {
  const std::string address = printable(Endpoint{host, target_.port}.to_string(), kMaxErrorBytes);
  finish(rpc::ProbeOutcome::not_allowed(redirects_ > 0 ? address + " (after a redirect)" : address, reason));
}

void ProbeRun::conclude(rpc::ProbeOutcome outcome) {
  outcome.output = action_of(*check_) + (" " + first_.description) + ": " + outcome.output;
  finish(std::move(outcome));
}

void ProbeRun::finish(std::optional<rpc::ProbeOutcome> outcome) {
  tools_.loop.post(lifetime_.guard(
      [this, outcome = std::move(outcome)]() mutable { std::exchange(done_, {})(std::move(outcome)); }));
}

}  // namespace holdfast::server
