#include "rpc/auth/lease_needs.h"

#include <string>
#include <type_traits>

namespace holdfast::rpc {

namespace {

const std::string& attachment_name(const std::string& key) { return key; }
/// Of a lock claim or an instance.
template <typename Name, typename Rest>
const std::string& attachment_name(const std::pair<Name, Rest>& entry) {
  return entry.first;
}

}  // namespace

const auth::NameRanges& LeaseNeeds::writable(UserId user, Right::Kind kind) {
  const auto [ranges, is_new] = writable_.try_emplace({user, kind});
  if (const auth::User* const known = is_new ? tables_.auth.find(user) : nullptr)
    ranges->second = tables_.auth.permissions().merged(known->roles, kind, Right::kWrite);
  return ranges->second;
}

template <typename Names>
std::optional<state::Use> LeaseNeeds::first_missing(UserId user, Right::Kind kind, const Names* names) {
  if (names == nullptr) return std::nullopt;
  const auth::NameRanges& allowed = writable(user, kind);
  for (auto next = names->begin(); next != names->end();) {
    const std::string& name = attachment_name(*next);
    const auth::NameRanges::Range* const range = allowed.find(name);
    if (range == nullptr)
      return state::Use{state::Use::How::kWrite, static_cast<state::Use::What>(kind),
                        config::KeyRange::one(name)};
    if (range->end.empty()) break;
    if constexpr (std::is_same_v<typename Names::key_type, registry::InstanceKey>) {
      next = names->lower_bound({std::string(range->end), ""});
    } else {
      next = names->lower_bound(range->end);
    }
  }
  return std::nullopt;
}

std::optional<state::Use> LeaseNeeds::first_missing(UserId user, LeaseId lease) {
  if (auto use = first_missing(user, Right::Kind::kLocks, tables_.locks.attached_to(lease))) return use;
  if (auto use = first_missing(user, Right::Kind::kServices, tables_.registry.attached_to(lease))) return use;
  return first_missing(user, Right::Kind::kKeys, tables_.config.attached_to(lease));
}

}  // namespace holdfast::rpc
