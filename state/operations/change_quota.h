#pragma once

#include <algorithm>
#include <string>

#include "schema/auth.h"
#include "state/operations/operation.h"
#include "state/quotas.h"
#include "state/timeline/policy_events.h"

namespace holdfast::state {

struct SetQuota {
  std::string name;
  Quota quota;
};

struct RemoveQuota {
  std::string name;
};

template <>
struct OperationTraits<SetQuota> {
  static std::uint16_t level_of(const SetQuota&) { return level::kQuotas; }

  static Result<void> validate(const SetQuota& set) {
    if (std::ranges::any_of(set.name, [](unsigned char byte) { return byte < ' ' || byte == 0x7f; }))
      return fail(Errc::kInvalidArgument, "the quota's name must not contain control characters");
    return first_error(check_name("the quota's name", set.name), check_quota(set.quota));
  }

  static void add_uses(const SetQuota&, Uses& uses) { uses.cluster(How::kAdminister); }

  static void encode(const SetQuota& set, auto to) {
    auto out = to.initSetQuota();
    out.setName(as_text(set.name));
    write_rights(set.quota.scopes, out.initScopes(static_cast<unsigned>(set.quota.scopes.size())));
    out.setBytes(set.quota.bytes);
    out.setWarn(set.quota.warns_only);
  }

  static bool is_in(auto from) { return from.isSetQuota(); }

  static Result<SetQuota> decode(auto from, const Blob&) {
    const auto in = from.getSetQuota();
    if (in.getScopes().size() > kMaxQuotaScopes)
      return fail(Errc::kCorrupt, "a command has a quota with too many scopes");
    return SetQuota{string_of(in.getName()), {read_rights(in.getScopes()), in.getBytes(), in.getWarn()}};
  }

  static Reply apply(const SetQuota& set, Tables& tables) {
    if (auto valid = check_quota(set.quota); !valid) return fail(std::move(valid).error());
    if (auto done = set_quota(tables, set.name, set.quota); !done) return fail(std::move(done).error());
    record_quota_change(tables, set.name, &set.quota);
    return Done{tables.left_at()};
  }
};

template <>
struct OperationTraits<RemoveQuota> {
  static std::uint16_t level_of(const RemoveQuota&) { return level::kQuotas; }
  static Result<void> validate(const RemoveQuota& remove) {
    return check_name("the quota's name", remove.name);
  }
  static void add_uses(const RemoveQuota&, Uses& uses) { uses.cluster(How::kAdminister); }
  static void encode(const RemoveQuota& remove, auto to) { to.setRemoveQuota(as_text(remove.name)); }
  static bool is_in(auto from) { return from.isRemoveQuota(); }
  static Result<RemoveQuota> decode(auto from, const Blob&) {
    return RemoveQuota{string_of(from.getRemoveQuota())};
  }

  static Reply apply(const RemoveQuota& remove, Tables& tables) {
    if (auto done = remove_quota(tables, remove.name); !done) return fail(std::move(done).error());
    record_quota_change(tables, remove.name, nullptr);
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
