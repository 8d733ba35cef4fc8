#include "server/membership_runner.h"

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "server/options/automatic_options.h"

namespace holdfast::server {

namespace {

// A member that only restarts with its data never applies for admission, so this can be short.
constexpr int kElectionTimeoutsOfSilence = 3;

}  // namespace

MembershipRunner::MembershipRunner(const Options& options, node::MemberReport self, net::EventLoop& loop,
                                   node::Node& node, peer::Transport& transport, LogSink& logging,
                                   std::function<void()> leave)
    : count_(options.automatic.count_file, logging),
      warnings_(options, node, logging),
      manager_(
          {std::move(self), member_pattern(options), kElectionTimeoutsOfSilence * options.election_timeout,
           std::uint64_t{std::random_device()()} << 32 | std::random_device()()},
          {[&loop] { return loop.now(); }, [this, &loop] { return count_.at(loop.now()); },
           [&transport](const std::vector<std::string>& addresses, const node::MemberReport& inquiry,
                        Callback<void(node::MemberReports)> done) {
             transport.ask(addresses, inquiry, std::move(done));
           },
           std::move(leave)},
          node, logging),
      alarm_(loop) {
  schedule_tick(loop, node, !options.automatic.address.empty());
}

void MembershipRunner::schedule_tick(net::EventLoop& loop, const node::Node& node, bool is_automatic) {
  alarm_.set_after(node::MembershipManager::kTickInterval, [this, &loop, &node, is_automatic] {
    // A member that is catching up can have an outdated size.
    if (is_automatic && node.freshness().has_caught_up)
      count_.warn_if_below(node.membership().confirmed_size, loop.now());
    warnings_.check();
    manager_.tick();
    schedule_tick(loop, node, is_automatic);
  });
}

}  // namespace holdfast::server
