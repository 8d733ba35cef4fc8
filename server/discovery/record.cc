#include "server/discovery/record.h"

#include <algorithm>
#include <sstream>

#include "base/text.h"

namespace holdfast::server {
namespace {

std::string token_label(const DiscoveryRecord& record) { return "discovery token \"" + record.token + "\""; }

/// Explains why a complete record does not admit `self`.
std::unexpected<Error> reject_after_completion(const DiscoveryRecord& record,
                                               const DiscoveryRegistration& self) {
  const std::string& name = self.member.name;
  const std::string used =
      token_label(record) + " already belongs to the cluster " + member_list_text(record.members());
  const std::string add = "\"holdfast member add " + name + " " + self.member.peer.to_string() +
                          "\", and start this member with --join instead of the discovery options";
  const std::string new_cluster =
      ". To bootstrap a new cluster, start all of its members with a new --discovery-token and empty data "
      "directories";
  for (const DiscoveryRegistration& other : record.registrations) {
    if (other.id != self.id) continue;
    return fail(Errc::kInvalidArgument, used + ", in which this data directory is registered as " +
                                            member_list_text({other.member}) +
                                            "; start it with that --name and --peer-advertise" + new_cluster);
  }
  for (const DiscoveryRegistration& other : record.registrations) {
    if (other.member.name != name) continue;
    return fail(Errc::kMemberExists,
                used + ", and member \"" + name +
                    "\" registered with a different data directory; start the member with that directory. If "
                    "the directory is lost, run \"holdfast member remove " +
                    name + "\" and " + add + new_cluster);
  }
  return fail(Errc::kMemberNotFound, used + ", which does not include \"" + name +
                                         "\". To join that cluster, run " + add + new_cluster);
}

}  // namespace

Result<DiscoveryRecord> DiscoveryRecord::parse(const std::string& token, const std::string& text) {
  DiscoveryRecord record{token, 0, {}};
  const auto malformed = [&record] {
    return fail(Errc::kCorrupt, "the key of " + token_label(record) +
                                    " does not contain a discovery record; use a new --discovery-token");
  };
  std::istringstream words(text);
  std::string keyword;
  if (!(words >> keyword >> record.size) || keyword != "size") return malformed();
  for (std::string entry, id; words >> keyword;) {
    if (keyword != "member" || !(words >> entry >> id)) return malformed();
    const auto member = parse_cluster(entry);
    if (!member || member->size() != 1) return malformed();
    record.registrations.push_back({member->front(), id});
  }
  if (record.registrations.empty() || record.registrations.size() > record.size) return malformed();
  if (!parse_cluster(member_list_text(record.members()))) return malformed();  // duplicates
  return record;
}

std::string DiscoveryRecord::to_text() const {
  std::string text = "size " + std::to_string(size) + "\n";
  for (const auto& [member, id] : registrations)
    text += "member " + member_list_text({member}) + " " + id + "\n";
  return text;
}

bool DiscoveryRecord::contains(const DiscoveryRegistration& registration) const {
  return std::ranges::find(registrations, registration) != registrations.end();
}

std::vector<ClusterMember> DiscoveryRecord::members() const {
  std::vector<ClusterMember> all;
  for (const DiscoveryRegistration& registration : registrations) all.push_back(registration.member);
  return all;
}

Result<bool> DiscoveryRecord::add(const DiscoveryRegistration& self, std::size_t expected_size) {
  if (registrations.size() == size && !contains(self)) return reject_after_completion(*this, self);
  if (expected_size != size) {
    return fail(Errc::kInvalidArgument,
                token_label(*this) + " was first used with size " + std::to_string(size) +
                    ", but this member has --discovery-size " + std::to_string(expected_size) +
                    "; use the same size on every member, or start all members with a new --discovery-token");
  }
  if (contains(self)) return false;
  // No member has used an incomplete list, so a member may replace its registration: it may have restarted
  // with corrected options, or with an empty disk.
  const auto is_replaced = [&self](const DiscoveryRegistration& other) {
    return other.id == self.id || other.member == self.member;
  };
  for (const DiscoveryRegistration& other : registrations) {
    const bool conflicts = other.member.name == self.member.name || other.member.peer == self.member.peer;
    if (!conflicts || is_replaced(other)) continue;
    return fail(Errc::kInvalidArgument,
                "cannot register " + member_list_text({self.member}) + " under " + token_label(*this) +
                    ", because " + member_list_text({other.member}) +
                    " is already registered; give each member its own --name and peer address. If that "
                    "member is gone, start all members with a new --discovery-token");
  }
  std::erase_if(registrations, is_replaced);
  registrations.push_back(self);
  return true;
}

std::string member_list_text(const std::vector<ClusterMember>& members) {
  std::vector<std::string> entries;
  for (const ClusterMember& member : members) entries.push_back(member.name + "=" + member.peer.to_string());
  return joined(entries, ",");
}

}  // namespace holdfast::server
