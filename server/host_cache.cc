#include "server/host_cache.h"

#include <set>
#include <utility>

namespace holdfast::server {
namespace {

/// Omits duplicates, and addresses with a scope, which DNS cannot express.
std::vector<rpc::dns::Address> to_dns_addresses(const net::Addresses& found) {
  std::set<rpc::dns::Address> distinct;
  for (const asio::ip::address& each : found) {
    if (auto address = rpc::dns::parse_address(each.to_string())) distinct.insert(*std::move(address));
  }
  return {distinct.begin(), distinct.end()};
}

}  // namespace

void HostCache::look_up(const std::string& host, Done done) {
  const Instant now = loop_.now();
  if (!entries_.contains(host) && !make_room(now)) return done({});
  Entry& entry = entries_.try_emplace(host, loop_).first->second;
  if (now >= entry.expires) refresh(host, entry);
  if (!entry.accepts_waiters || waiters_ == limits_.waiters) return done(entry.addresses);
  entry.waiters.push_back(std::move(done));
  ++waiters_;
}

bool HostCache::make_room(Instant now) {
  if (entries_.size() < limits_.hosts) return true;
  return std::erase_if(entries_, [now](const auto& named) { return now >= named.second.expires; }) > 0;
}

void HostCache::refresh(const std::string& host, Entry& entry) {
  entry.expires = Instant::max();
  entry.accepts_waiters = true;
  entry.timeout.set_after(limits_.wait, [this, &entry] { release_waiters(entry); });
  asio::use_service<InstanceResolver>(loop_.io())
      .resolve(host, lifetime_.guard([this, &entry](const Result<net::Addresses>& found) {
        entry.addresses = to_dns_addresses(found.value_or(net::Addresses()));
        entry.timeout.cancel();
        release_waiters(entry);
        entry.expires = loop_.now() + limits_.ttl;
      }));
}

void HostCache::release_waiters(Entry& entry) {
  entry.accepts_waiters = false;
  waiters_ -= entry.waiters.size();
  for (Done& done : std::exchange(entry.waiters, {})) done(entry.addresses);
}

}  // namespace holdfast::server
