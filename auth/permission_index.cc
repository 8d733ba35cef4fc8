#include "auth/permission_index.h"

#include <algorithm>
#include <bit>

namespace holdfast::auth {

namespace {

// A range that spans more permissions than this is checked against all roles merged.
constexpr int kMaxRangeHops = 8;

bool includes_root(PermissionIndex::Roles roles) { return std::ranges::find(roles, kRoot) != roles.end(); }

bool reaches(const NameRanges::Range& range, std::string_view end) {
  return range.end.empty() || (!end.empty() && end <= range.end);
}

}  // namespace

void PermissionIndex::set_role(const std::string& role, const std::vector<Right>& rights) {
  remove_role(role);
  auto& ranges = roles_[role];
  for (std::size_t slot = 0; slot < ranges.size(); ++slot) {
    std::vector<NameRanges::Range> granted;
    for (const Right& right : rights) {
      if (static_cast<std::size_t>(right.kind) == slot / kBits && (right.access >> slot % kBits & 1U) != 0)
        granted.push_back({right.begin, right.end});
    }
    ranges[slot] = NameRanges(std::move(granted));
  }
  if (std::ranges::any_of(rights,
                          [](const Right& right) { return (right.access & Right::kAdminister) != 0; }))
    administering_.insert(role);
}

void PermissionIndex::remove_role(const std::string& role) {
  roles_.erase(role);
  if (role != kRoot) administering_.erase(role);
}

void PermissionIndex::add_user(UserId user, Roles roles) {
  for (const std::string& role : roles) {
    std::vector<UserId>& users = users_[role];
    users.insert(std::lower_bound(users.begin(), users.end(), user), user);
  }
}

void PermissionIndex::remove_user(UserId user, Roles roles) {
  for (const std::string& role : roles) {
    std::vector<UserId>& users = users_.at(role);
    users.erase(std::lower_bound(users.begin(), users.end(), user));
    if (users.empty()) users_.erase(role);
  }
}

const NameRanges* PermissionIndex::ranges_of(const std::string& role, Right::Kind kind, unsigned bit) const {
  const auto found = roles_.find(role);
  if (found == roles_.end() || static_cast<std::size_t>(kind) >= kKinds) return nullptr;
  return &found->second[static_cast<std::size_t>(kind) * kBits + std::countr_zero(bit)];
}

bool PermissionIndex::allows(Roles roles, Right::Kind kind, unsigned access, std::string_view begin,
                             std::string_view end) const {
  if (includes_root(roles)) return true;
  // No name is empty, and etcd's clients write "all" as "from the zero byte on".
  if (begin.empty()) begin = std::string_view("\0", 1);
  for (const unsigned bit : {Right::kRead, Right::kWrite, Right::kAdminister}) {
    if ((access & bit) != 0 && !covers(roles, kind, bit, begin, end)) return false;
  }
  return true;
}

bool PermissionIndex::allows_any(Roles roles, Right::Kind kind, unsigned bit, std::string_view begin,
                                 std::string_view end) const {
  return includes_root(roles) || std::ranges::any_of(roles, [&](const std::string& role) {
           const NameRanges* const ranges = ranges_of(role, kind, bit);
           return ranges != nullptr && ranges->overlaps({begin, end});
         });
}

bool PermissionIndex::covers(Roles roles, Right::Kind kind, unsigned bit, std::string_view begin,
                             std::string_view end) const {
  for (int hop = 0; hop < kMaxRangeHops; ++hop) {
    const NameRanges::Range* range = nullptr;
    for (auto role = roles.begin(); range == nullptr && role != roles.end(); ++role) {
      if (const NameRanges* const ranges = ranges_of(*role, kind, bit)) range = ranges->find(begin);
    }
    if (range == nullptr) return false;
    if (reaches(*range, end)) return true;
    begin = range->end;
  }
  const NameRanges all = merged(roles, kind, bit);
  const NameRanges::Range* const range = all.find(begin);
  return range != nullptr && reaches(*range, end);
}

NameRanges PermissionIndex::merged(Roles roles, Right::Kind kind, unsigned bit) const {
  if (includes_root(roles)) return NameRanges::all();
  std::vector<NameRanges::Range> all;
  for (const std::string& role : roles) {
    if (const NameRanges* const ranges = ranges_of(role, kind, bit))
      all.insert(all.end(), ranges->ranges().begin(), ranges->ranges().end());
  }
  return NameRanges(std::move(all));
}

std::span<const UserId> PermissionIndex::users_with(std::string_view role) const {
  const auto found = users_.find(role);
  return found == users_.end() ? std::span<const UserId>() : found->second;
}

std::vector<UserId> PermissionIndex::administrators(Right::Kind kind, std::string_view begin,
                                                    std::string_view end, std::size_t limit) const {
  std::set<UserId> found;
  for (const std::string& role : administering_) {
    const auto administers = [&](Right::Kind what, std::string_view from, std::string_view to) {
      return allows({&role, 1}, what, Right::kAdminister, from, to);
    };
    if (!administers(kind, begin, end) && !administers(Right::Kind::kCluster, {}, {})) continue;
    const std::span<const UserId> users = users_with(role);
    found.insert(users.begin(), users.begin() + std::min(users.size(), limit));
  }
  return {found.begin(), std::next(found.begin(), std::min(found.size(), limit))};
}

}  // namespace holdfast::auth
