#include "server/start/join_peers.h"

#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "rpc/methods/membership.h"
#include "server/start/identity.h"

namespace holdfast::server {

Result<ClusterView> ask_peers(const Options& options, Duration within, Lobby& lobby) {
  if (const auto address = advertised_peer_address(options); !address) return fail(address.error());
  const raft::Member self = newcomer(options);
  std::vector<std::string> addresses;
  for (const Endpoint& endpoint : options.join) addresses.push_back(endpoint.to_string());
  std::erase(addresses, self.peer_address);
  if (addresses.empty()) {
    return fail(
        Errc::kInvalidArgument,
        "this member has no data, and --join-peers lists no other member to join; list the members of "
        "the running cluster, or bootstrap a new cluster, for example with --restore FILE");
  }
  node::MemberReport inquiry{self.name, self.peer_address};
  inquiry.member_count = addresses.size() + 1;  // A leader sends its membership only if this is not zero.
  if (auto opened = lobby.open(std::move(inquiry)); !opened) return fail(opened.error());
  for (const Instant deadline = lobby.now() + within;;) {
    std::string problem = "no leader of a running cluster responds at " + joined(addresses, ",");
    std::string last_error;
    for (const Result<node::MemberReport>& report : lobby.ask(addresses)) {
      if (!report) last_error = " (" + report.error().message + ")";
      if (!report || !report->committed) continue;
      if (!is_awaited(*report->committed, self))
        return ClusterView{report->cluster, *report->committed, report->founders};
      problem = "the leader has not recorded the name of this member yet";
    }
    problem += last_error;
    if (lobby.now() >= deadline) return fail(Errc::kUnavailable, "cannot join with --join-peers: " + problem);
    lobby.wait(problem);
  }
}

void name_awaited_member(node::Node& node, ClusterId cluster, const node::MemberReport& inquiry) {
  constexpr milliseconds kNamingTimeout{3000};
  if (!node.is_leader() || inquiry.data != node::DataState::kEmpty ||
      !is_awaited(node.membership(), {{}, inquiry.name, inquiry.peer_address}))
    return;
  auto named = rpc::with_learner(node.membership(), cluster, inquiry.name, inquiry.peer_address);
  if (named) node.change_membership(*std::move(named), kNamingTimeout, [](const Result<Index>&) {});
}

}  // namespace holdfast::server
