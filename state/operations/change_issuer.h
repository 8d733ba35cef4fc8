#pragma once

#include <string>

#include "auth/issuer.h"
#include "schema/auth.h"
#include "state/operations/operation.h"

namespace holdfast::state {

/// Creates an issuer, or replaces its settings and its published keys.
struct SetIssuer {
  std::string name;
  auth::Issuer issuer;
  milliseconds overlap{0};  ///< how long the keys that `issuer` lacks remain valid
};

struct RemoveIssuer {
  std::string name;
  std::string key_id = {};  ///< if set, only this key is removed
};

/// Validates everything but the keys.
Result<void> check_issuer_settings(const SetIssuer& set);

template <>
struct OperationTraits<SetIssuer> {
  static std::uint16_t level_of(const SetIssuer&) { return level::kIssuers; }
  static Result<void> validate(const SetIssuer& set);
  static void add_uses(const SetIssuer&, Uses& uses) { uses.cluster(How::kAdminister); }

  static void encode(const SetIssuer& set, auto to) {
    auto out = to.initSetIssuer();
    out.setName(as_text(set.name));
    out.setUrl(as_text(set.issuer.url));
    out.setAudience(as_text(set.issuer.audience));
    write_stored_keys(set.issuer.keys, out);
    out.setOverlapMs(count_of(set.overlap));
  }
  static bool is_in(auto from) { return from.isSetIssuer(); }
  static Result<SetIssuer> decode(auto from, const Blob&) {
    const auto in = from.getSetIssuer();
    if (in.getKeys().size() > limits::kMaxIssuerKeys)
      return fail(Errc::kCorrupt, "a command has an issuer with too many keys");
    return SetIssuer{
        string_of(in.getName()),
        {string_of(in.getUrl()), string_of(in.getAudience()), read_stored_keys<auth::IssuerKey>(in)},
        time_of(in.getOverlapMs())};
  }

  static Reply apply(const SetIssuer& set, Tables& tables);
};

template <>
struct OperationTraits<RemoveIssuer> {
  static std::uint16_t level_of(const RemoveIssuer&) { return level::kIssuers; }
  static Result<void> validate(const RemoveIssuer& remove) {
    return first_error(check_name("the issuer's name", remove.name),
                       check_text("the key's ID", remove.key_id, limits::kMaxIssuerKeyIdBytes));
  }
  static void add_uses(const RemoveIssuer&, Uses& uses) { uses.cluster(How::kAdminister); }

  static void encode(const RemoveIssuer& remove, auto to) {
    auto out = to.initRemoveIssuer();
    out.setName(as_text(remove.name));
    out.setKeyId(as_text(remove.key_id));
  }
  static bool is_in(auto from) { return from.isRemoveIssuer(); }
  static Result<RemoveIssuer> decode(auto from, const Blob&) {
    const auto in = from.getRemoveIssuer();
    return RemoveIssuer{string_of(in.getName()), string_of(in.getKeyId())};
  }

  static Reply apply(const RemoveIssuer& remove, Tables& tables);
};

}  // namespace holdfast::state
