#include "base/member_name.h"

#include <algorithm>

#include "base/digest.h"
#include "base/limits.h"
#include "base/text.h"

namespace holdfast {

Result<void> check_member_name(const std::string& name) {
  if (name.empty() || name.size() > limits::kMaxNameBytes) {
    return fail(Errc::kInvalidArgument,
                "a member name must be 1 to " + std::to_string(limits::kMaxNameBytes) + " bytes long");
  }
  const bool plain = std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  });
  if (plain) return {};
  return fail(Errc::kInvalidArgument,
              "member name \"" + abbreviated(name) + "\" may contain only letters, digits, '-', '_' and '.'");
}

MemberId member_id(ClusterId cluster, const std::string& name) {
  const std::uint64_t digest = Digest().add(cluster.value()).add(name).value();
  return MemberId(digest == 0 ? 1 : digest);  // zero means "none" for every id
}

std::string name_for_address(const std::string& peer_address, bool is_to_vote) {
  return (is_to_vote ? "new-voter-" : "new-learner-") + std::to_string(Digest().add(peer_address).value());
}

bool is_name_for_address(const std::string& name, const std::string& peer_address) {
  return name == name_for_address(peer_address, true) || name == name_for_address(peer_address, false);
}

}  // namespace holdfast
