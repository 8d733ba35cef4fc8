#include "client/cpp/session/endpoints.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace holdfast::session {

namespace {
// A cluster has few members; what they announce over the years must not pile up.
constexpr std::size_t kMostMembers = 64;
constexpr std::size_t kMaxAddressesPerName = 32;
// Further ones say nothing new: one that failed so often takes turns with others like it.
constexpr int kMostFailuresThatCount = 3;
}  // namespace

Endpoints::Endpoints(std::vector<std::string> addresses, Random random, Backoff backoff)
    : backoff_(backoff), random_(random) {
  for (auto& address : addresses) {
    if (find(address) == nullptr) {
      members_.push_back(Member{.address = std::move(address)});
    }
  }
}

std::optional<std::string> Endpoints::next(Instant now) {
  if (Member* member = find(preferred_); member != nullptr && is_ready(*member, now)) {
    return member->address;
  }
  const Member* best = nullptr;
  for (std::size_t step = 0; step < members_.size(); ++step) {
    const Member& member = members_[(turn_ + step) % members_.size()];
    if (is_ready(member, now) && (best == nullptr || comes_before(member, *best))) {
      best = &member;
    }
  }
  if (best == nullptr) {
    return std::nullopt;
  }
  turn_ = static_cast<std::size_t>(best - members_.data()) + 1;
  return best->address;
}

std::string Endpoints::after(std::string_view address, std::size_t steps) const {
  const auto start = std::ranges::find(members_, address, &Member::address) - members_.begin();
  return members_[(static_cast<std::size_t>(start) + steps) % members_.size()].address;
}

bool Endpoints::comes_before(const Member& one, const Member& other) {
  auto rank = [](const Member& member) {
    return std::tuple(member.former, std::min(member.failures, kMostFailuresThatCount), member.learnt);
  };
  return rank(one) < rank(other);
}

std::deque<std::string> Endpoints::probe_order(const std::string& current) const {
  std::vector<const Member*> others;
  for (std::size_t step = 0; step < members_.size(); ++step) {
    const Member& member = members_[(turn_ + step) % members_.size()];
    if (member.address != current) others.push_back(&member);
  }
  std::ranges::stable_sort(others, [](const Member* one, const Member* other) {
    if (one->former != other->former || one->last_probe == other->last_probe)
      return comes_before(*one, *other);
    return one->last_probe < other->last_probe;
  });
  std::deque<std::string> order;
  for (const Member* member : others) order.push_back(member->address);
  order.push_back(current);
  return order;
}

void Endpoints::probed(std::string_view address) {
  if (Member* member = find(address)) member->last_probe = ++probes_;
}

Instant Endpoints::ready_at() const {
  Instant earliest = kNever;
  for (const Member& member : members_) {
    if (!member.trying) {
      earliest = std::min(earliest, member.not_before);
    }
  }
  return earliest;
}

void Endpoints::set_trying(std::string_view address, bool trying) {
  if (Member* member = find(address)) {
    member->trying = trying;
  }
}

void Endpoints::learn(std::string_view address) {
  const std::set<std::string> known = endpoints();
  if (!address.empty() && !known.contains(std::string(address)) && known.size() < kMostMembers) {
    members_.push_back(Member{.address = std::string(address), .learnt = true});
  }
}

void Endpoints::members_are(const std::vector<std::string>& addresses) {
  if (addresses.empty()) {
    return;
  }
  auto is_named = [&](const Member& member) {
    return std::find(addresses.begin(), addresses.end(), member.route.endpoint) != addresses.end();
  };
  std::erase_if(members_, [&](const Member& member) { return member.learnt && !is_named(member); });
  for (const std::string& address : addresses) {
    learn(address);
  }
  for (Member& member : members_) {
    const bool was_named = std::exchange(member.named, is_named(member));
    member.former = !member.named && (member.former || was_named);
  }
}

void Endpoints::resolved(const std::string& endpoint, std::vector<std::string> ips) {
  const auto is_of_endpoint = [&](const Member& member) { return member.route.endpoint == endpoint; };
  const auto first = std::ranges::find_if(members_, is_of_endpoint);
  if (first == members_.end() || ips.empty()) return;
  ips.resize(std::min(ips.size(), kMaxAddressesPerName));
  std::rotate(ips.begin(), ips.begin() + static_cast<std::ptrdiff_t>(offset_ % ips.size()), ips.end());
  std::vector<Member> entries;
  for (std::string& ip : ips) {
    Route route{endpoint, std::move(ip)};
    const Member fresh{.address = address_of(route),
                       .route = route,
                       .learnt = first->learnt,
                       .named = first->named,
                       .former = first->former};
    const Member* const known = find(fresh.address);
    entries.push_back(known != nullptr ? *known : fresh);
  }
  const auto position = first - members_.begin();
  std::erase_if(members_, is_of_endpoint);
  members_.insert(members_.begin() + position, entries.begin(), entries.end());
}

Endpoints::Route Endpoints::route(std::string_view address) const {
  const Member* best = nullptr;
  for (const Member& member : members_) {
    if (member.address != address && member.route.endpoint != address) continue;
    if (best == nullptr || member.failures < best->failures) best = &member;
  }
  return best != nullptr ? best->route : Route{std::string(address)};
}

std::string Endpoints::address_of(const Route& route) {
  return route.ip.empty() ? route.endpoint : route.endpoint + " at " + route.ip;
}

std::set<std::string> Endpoints::endpoints() const {
  std::set<std::string> endpoints;
  for (const Member& member : members_) endpoints.insert(member.route.endpoint);
  return endpoints;
}

void Endpoints::succeeded(std::string_view address) {
  if (Member* member = find(address)) {
    member->failures = 0;
    member->not_before = Instant::min();
    member->last = "connected";
    preferred_ = address;
  }
}

void Endpoints::failed(std::string_view address, std::string why, Instant now) {
  Member* member = find(address);
  if (member == nullptr) {
    return;
  }
  Duration pause = backoff_.first;
  for (int i = 0; i < member->failures && pause < backoff_.longest; ++i) {
    pause *= 2;
  }
  pause = std::min(pause, backoff_.longest);
  // Half of it is chance: clients that lost the same member at once must not come back at once.
  pause = pause / 2 + Duration(random_.below(static_cast<std::uint64_t>(pause.count()) / 2 + 1));
  ++member->failures;
  member->not_before = now + pause;
  member->last = std::move(why);
  if (preferred_ == address) {
    preferred_.clear();
  }
}

void Endpoints::set_status(std::string_view address, std::string status) {
  if (Member* member = find(address)) member->last = std::move(status);
}

std::string Endpoints::describe() const {
  std::string text;
  for (const Member& member : members_) {
    text += (text.empty() ? "" : ", ") + member.address + " (" +
            (!member.last.empty() ? member.last
             : member.trying      ? "still resolving or connecting"
                                  : "not tried") +
            ")";
  }
  return text.empty() ? "no endpoints" : text;
}

bool Endpoints::are_refused() const {
  // Exceptions carry no more than the texts of tls/failure.cc.
  constexpr std::string_view kRefusals[] = {"its certificate", "the certificate", "a certificate",
                                            "only TLS is taken"};
  const auto is_refused = [&](const Member& member) {
    return std::any_of(std::begin(kRefusals), std::end(kRefusals), [&](std::string_view refusal) {
      return member.last.find(refusal) != std::string::npos;
    });
  };
  return std::all_of(members_.begin(), members_.end(), is_refused);
}

bool Endpoints::is_configured(std::string_view address) const {
  return std::any_of(members_.begin(), members_.end(),
                     [&](const Member& member) { return member.address == address && !member.learnt; });
}

Endpoints::Member* Endpoints::find(std::string_view address) {
  auto found = std::find_if(members_.begin(), members_.end(),
                            [&](const Member& member) { return member.address == address; });
  return found == members_.end() ? nullptr : &*found;
}

}  // namespace holdfast::session
