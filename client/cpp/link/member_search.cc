#include "client/cpp/link/member_search.h"

#include <kj/timer.h>
#include <kj/vector.h>

#include <utility>

#include "client/cpp/calls/call.h"
#include "client/cpp/clock.h"
#include "schema/error.h"

namespace holdfast::sdk {

namespace {
constexpr milliseconds kBeforeNextAddress{250};
/// A member that is not partitioned serves within this time after another member.
constexpr milliseconds kAfterElection{200};
constexpr milliseconds kProbeSilence{2000};
}  // namespace

MemberSearch::MemberSearch(net::EventLoop& loop, Channel& keepalives, Channel& calls, const Login& login,
                           Random random)
    : loop_(loop),
      channels_{&keepalives, &calls},
      login_(login),
      schedule_(random),
      alarm_(loop),
      tasks_(*this) {}

void MemberSearch::failed() {
  schedule_.failed();
  start_due_round();
}

void MemberSearch::served() {
  if (!schedule_.has_started() || suspect_channel() != nullptr) return;
  schedule_.reset();
  connecting_ = nullptr;
}

Channel* MemberSearch::suspect_channel() const {
  for (Channel* channel : channels_) {
    if (channel->is_suspect()) return channel;
  }
  return nullptr;
}

void MemberSearch::start_due_round() {
  Channel* const channel = suspect_channel();
  if (channel == nullptr) return;
  const Instant at = now();
  if (schedule_.due() <= at) {
    const Duration round_trip = channel->current()->round_trip();
    const Round round = schedule_.start_round(at, round_trip);
    connecting_ = connect(*channel, channel->probe_order(), round, round_trip).eagerlyEvaluate(nullptr);
  }
  if (schedule_.due() != kNever) alarm_.set_after(schedule_.due() - at, [this] { start_due_round(); });
}

kj::Promise<void> MemberSearch::connect(Channel& channel, std::deque<std::string> addresses, Round round,
                                        Duration round_trip) {
  // The last address may be a load balancer, whose next connection reaches another member.
  while (addresses.size() > 1 && dialing_.contains(addresses.front())) addresses.pop_front();
  if (addresses.empty() || !channel.is_suspect()) return kj::READY_NOW;
  auto connected = start_probing(channel, addresses.front(), round);
  addresses.pop_front();
  auto late = loop_.timer().afterDelay(delay(kBeforeNextAddress + 3 * round_trip)).then([] { return false; });
  return connected.exclusiveJoin(kj::mv(late))
      .then([this, &channel, addresses = std::move(addresses), round,
             round_trip](bool is_connected) mutable -> kj::Promise<void> {
        if (is_connected) return kj::READY_NOW;
        return connect(channel, std::move(addresses), round, round_trip);
      });
}

kj::Promise<bool> MemberSearch::start_probing(Channel& channel, const std::string& address, Round round) {
  const auto entry = dialing_.insert(address);
  auto connected = channel.dial_for_probe(address)
                       .then(
                           [this, round, entry](kj::Own<Link> link) {
                             dialing_.erase(entry);
                             // A late round can start just after an election.
                             const bool is_late = round != kNoRound && schedule_.is_prolonged();
                             const bool awaits_election = is_late || !link->had_leader();
                             tasks_.add(keep_probing(kj::mv(link), round, awaits_election));
                             return true;
                           },
                           [this, entry](kj::Exception&&) {
                             dialing_.erase(entry);
                             return false;
                           })
                       .fork();
  tasks_.add(connected.addBranch().ignoreResult());
  return connected.addBranch();
}

kj::Promise<void> MemberSearch::keep_probing(kj::Own<Link> link, Round round, bool awaits_election) {
  if (suspect_channel() == nullptr) return kj::READY_NOW;
  const Instant next = now() + session::Search::kProbeInterval;
  auto probed = probe(*link);
  return probed.then([this, link = kj::mv(link), round, awaits_election, next](ProbeResult result) mutable {
    if (result == ProbeResult::kServed || result == ProbeResult::kRejected) {
      auto checked = awaits_election ? probe_suspects() : kj::Promise<void>(kj::READY_NOW);
      tasks_.add(checked.then(
          [this, link = kj::mv(link), result, round]() mutable { move_to(kj::mv(link), result, round); }));
    } else if (result == ProbeResult::kFailed && round != kNoRound && schedule_.repeats_probe(round, now())) {
      auto pause = loop_.timer().afterDelay(delay(now(), next));
      tasks_.add(pause.then([this, link = kj::mv(link), round]() mutable {
        return keep_probing(kj::mv(link), round, /*awaits_election=*/true);
      }));
    }
  });
}

kj::Promise<void> MemberSearch::probe_suspects() {
  kj::Vector<kj::Promise<void>> probes;
  for (Channel* channel : channels_) {
    if (!channel->is_suspect()) continue;
    kj::Own<Link> link = channel->current();
    Link& used = *link;
    auto served = probe(used).then([channel, &used](ProbeResult result) {
      if (result == ProbeResult::kServed) channel->served(used);
    });
    auto late = loop_.timer().afterDelay(delay(kAfterElection + used.round_trip()));
    probes.add(served.exclusiveJoin(kj::mv(late)).attach(kj::mv(link)));
  }
  return kj::joinPromises(probes.releaseAsArray());
}

kj::Promise<MemberSearch::ProbeResult> MemberSearch::probe(Link& link) {
  const auto timeout = session::Search::kProbeInterval + std::chrono::floor<milliseconds>(link.round_trip());
  auto silence = loop_.timer().afterDelay(delay(timeout + kProbeSilence + link.round_trip()));
  return kj::evalNow([&] {
           auto request = link.leases().keepAliveRequest();
           Attempt{link, login_.token(), timeout, {}}.fill(request.initCall());
           return request.send().then([](auto&& response) {
             const auto outcome = response.getOutcome();
             if (outcome.isOk()) return ProbeResult::kServed;
             return session::proves_member(read_error(outcome.getError()).code) ? ProbeResult::kRejected
                                                                                : ProbeResult::kFailed;
           });
         })
      .catch_([](kj::Exception&& exception) {
        return access_refusal_in(exception) ? ProbeResult::kRejected : ProbeResult::kSilent;
      })
      .exclusiveJoin(silence.then([] { return ProbeResult::kSilent; }));
}

void MemberSearch::move_to(kj::Own<Link> link, ProbeResult result, Round round) {
  Channel* const channel = suspect_channel();
  if (channel == nullptr) return;
  const std::string address = link->address();
  const bool has_leader = result == ProbeResult::kServed || link->had_leader();
  channel->replace_suspect(kj::mv(link), has_leader);
  Channel* const other = suspect_channel();
  if (other != nullptr && round != kNoRound)
    tasks_.add(start_probing(*other, address, kNoRound).ignoreResult());
}

}  // namespace holdfast::sdk
