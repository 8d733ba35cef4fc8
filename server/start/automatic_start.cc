#include "server/start/automatic_start.h"

#include <algorithm>
#include <cstdint>
#include <random>
#include <string>
#include <variant>

#include "base/text.h"
#include "node/membership/admission.h"
#include "server/options/automatic_options.h"
#include "server/start/empty_start.h"
#include "server/start/identity.h"
#include "storage/data_directory.h"

namespace holdfast::server {

namespace {

constexpr milliseconds kMemberCountRefresh{500};

NewMember joining_member(const std::string& name, const node::MemberReport& leader) {
  storage::Identity identity;
  identity.name = name;
  identity.cluster = leader.cluster;
  identity.member = node::find_named(*leader.committed, name)->id;
  identity.membership = *leader.committed;
  identity.founders = leader.founders;
  return {std::move(identity), std::nullopt};
}

Result<NewMember> initial_member(Options options, const node::MemberPattern& pattern, std::size_t count,
                                 const std::optional<node::MemberReport>& proposal) {
  if (proposal) {
    count = 0;
    for (const raft::Member& founder : proposal->founders) count += pattern.ordinal_of(founder.name) ? 1 : 0;
  }
  for (std::size_t ordinal = 0; ordinal < count; ++ordinal)
    options.cluster.push_back({pattern.name_of(ordinal), *parse_endpoint(pattern.address_of(ordinal))});
  std::random_device random;
  options.automatic.nonce =
      proposal ? nonce_of(proposal->founders) : hex(std::uint64_t{random()} << 32 | random());
  return new_member(options, {});
}

/// Before a bootstrap, also asks the higher ordinals, in case the number in the file is too low. They need
/// not respond.
node::Admission ask_for_admission(const node::MemberPattern& pattern, const node::MemberReport& self,
                                  Lobby& lobby) {
  node::Admission admission =
      node::decide_admission(pattern, self, lobby.ask(pattern.addresses(self.member_count)));
  if (!std::holds_alternative<node::Bootstrap>(admission)) return admission;
  const node::MemberReports all = lobby.ask(pattern.addresses(raft::kMaxVoters));
  const auto has_data = [](const Result<node::MemberReport>& peer) {
    return peer && peer->data == node::DataState::kWritten;
  };
  return std::any_of(all.begin(), all.end(), has_data) ? node::decide_admission(pattern, self, all)
                                                       : admission;
}

}  // namespace

void MemberCount::warn_if_below(std::size_t size, Instant now) {
  if (at(now) >= size || !low_reminder_.is_due(now, "")) return;
  logging_.write(LogLevel::kWarn, "member_count_invalid",
                 {{"error", file_.string() + " contains a lower number than the size of the cluster, " +
                                std::to_string(size) +
                                "; after losing its disk, a member could bootstrap a second cluster"},
                  {"using", count_}});
}

std::size_t MemberCount::at(Instant now) {
  if (now < next_read_) return count_;
  next_read_ = now + kMemberCountRefresh;
  const auto count = read_member_count(file_);
  if (count) {
    count_ = *count;
  } else if (reminder_.is_due(now, count.error().message)) {
    logging_.write(LogLevel::kWarn, "member_count_invalid",
                   {{"error", count.error().message}, {"using", count_}});
  }
  return count_;
}

Result<NewMember> await_admission(const Options& options, const std::optional<node::MemberReport>& removed,
                                  Lobby& lobby, LogSink& logging) {
  const node::MemberPattern pattern = *member_pattern(options);
  MemberCount count(options.automatic.count_file, logging);
  node::MemberReport self =
      removed.value_or(node::MemberReport{*options.name, options.peer_advertise->to_string()});
  self.is_running = self.has_leader = false;
  while (true) {
    self.member_count = count.at(lobby.now());
    if (auto opened = lobby.open(self); !opened) return fail(opened.error());
    const std::size_t asked = self.member_count;
    const node::Admission admission = ask_for_admission(pattern, self, lobby);
    if (const auto* const join = std::get_if<node::Join>(&admission)) {
      logging.write(LogLevel::kInfo, "admitted", {{"name", self.name}, {"leader", join->leader.name}});
      return joining_member(self.name, join->leader);
    }
    const auto* const bootstrap = std::get_if<node::Bootstrap>(&admission);
    if (bootstrap == nullptr) {
      lobby.wait(std::get<node::KeepWaiting>(admission).reason);
    } else if (options.force_new_cluster) {
      lobby.wait("no member has data, so --force-new-cluster has no survivor; remove the option");
    } else if (const auto reason = why_not_start_empty(options)) {
      lobby.wait(*reason);
    } else {
      auto member = initial_member(options, pattern, asked, bootstrap->proposal);
      if (!member || !bootstrap->proposal || bootstrap->proposal->cluster == member->identity.cluster)
        return member;
      lobby.wait(
          bootstrap->proposal->name +
          " is bootstrapping a cluster with other options; use the same --restore file and "
          "--cluster-token on every member, and delete the data directories that the attempt has created");
    }
  }
}

Result<void> set_member_aside(const Options& options, LogSink& logging) {
  const auto directory = storage::DataDirectory::open(options.data_dir, &logging);
  if (!directory) return fail(directory.error());
  const auto aside = (*directory)->set_databases_aside();
  if (!aside) return fail(aside.error());
  logging.write(LogLevel::kWarn, "old_data_set_aside",
                {{"from", options.data_dir.string()}, {"to", aside->string()}});
  return {};
}

}  // namespace holdfast::server
