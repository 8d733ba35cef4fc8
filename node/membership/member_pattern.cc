#include "node/membership/member_pattern.h"

#include "raft/types.h"

namespace holdfast::node {

std::string MemberPattern::address_of(std::size_t ordinal) const {
  std::string text = address;
  for (std::size_t at = text.find(kPlaceholder); at != std::string::npos; at = text.find(kPlaceholder))
    text.replace(at, kPlaceholder.size(), std::to_string(ordinal));
  return text;
}

std::vector<std::string> MemberPattern::addresses(std::size_t count) const {
  std::vector<std::string> all;
  for (std::size_t ordinal = 0; ordinal < count; ++ordinal) all.push_back(address_of(ordinal));
  return all;
}

std::optional<std::size_t> MemberPattern::ordinal_of(const std::string& name) const {
  for (std::size_t ordinal = 0; ordinal < raft::kMaxVoters; ++ordinal) {
    if (name == name_of(ordinal)) return ordinal;
  }
  return std::nullopt;
}

}  // namespace holdfast::node
