#include "peer/address_book.h"

#include <algorithm>
#include <cstddef>
#include <vector>

namespace holdfast::peer {

namespace {

constexpr std::size_t kMaxAnnouncedAddresses = 320;

}  // namespace

void AddressBook::set_membership(const raft::Membership& membership) {
  is_automatic_ = membership.desired_size != 0;
  voter_addresses_.clear();
  if (is_pattern_ || !is_automatic_) return;
  for (const raft::Member& voter : membership.voters) {
    if (const auto address = parse_endpoint(voter.peer_address)) voter_addresses_.push_back(*address);
  }
  for (const auto& [name, address] : configured_) voter_addresses_.push_back(address);
}

bool AddressBook::learn(const Hello& hello) {
  const auto endpoint = parse_endpoint(hello.peer_address);
  if (hello.runs.empty() || !endpoint) return false;
  const auto known = announced_.find(hello.member);
  if (known != announced_.end() ? known->second == *endpoint : announced_.size() >= kMaxAnnouncedAddresses)
    return false;
  announced_.insert_or_assign(hello.member, *endpoint);
  return true;
}

Peer AddressBook::locate(Peer recorded) const {
  std::vector<Endpoint> addresses;
  const auto add = [&addresses](const Endpoint& address) {
    if (std::find(addresses.begin(), addresses.end(), address) == addresses.end())
      addresses.push_back(address);
  };
  const auto configured = configured_.find(recorded.name);
  const auto announced = announced_.find(recorded.id);
  const bool follows_pattern = is_pattern_ && configured != configured_.end();
  if (follows_pattern) add(configured->second);
  // In a copy, the recorded address leads to the original. A static cluster needs it during its conversion.
  if (!follows_pattern || !is_automatic_) add(recorded.endpoint);
  if (announced != announced_.end()) add(announced->second);
  if (configured != configured_.end()) add(configured->second);
  recorded.endpoint = addresses.front();
  recorded.elsewhere.assign(addresses.begin() + 1, addresses.end());
  return recorded;
}

}  // namespace holdfast::peer
