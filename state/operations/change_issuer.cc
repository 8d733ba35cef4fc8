#include "state/operations/change_issuer.h"

#include <utility>

#include "base/text.h"
#include "state/timeline/policy_events.h"

namespace holdfast::state {

Result<void> check_issuer_settings(const SetIssuer& set) {
  if (set.name.find(':') != std::string::npos) {
    return fail(Errc::kInvalidArgument,
                "the name of an issuer must not contain a colon; choose a short name such as prod");
  }
  if (trimmed(set.issuer.url) != set.issuer.url || trimmed(set.issuer.audience) != set.issuer.audience)
    return fail(Errc::kInvalidArgument,
                "the URL and the audience must not start or end with a space or a line ending");
  if (set.overlap < milliseconds(0) || set.overlap > limits::kMaxKeyOverlap)
    return fail(Errc::kInvalidArgument, "the overlap of an issuer's keys must be at most 366 days");
  return first_error(check_name("the issuer's name", set.name),
                     check_name("the issuer's URL", set.issuer.url),
                     check_name("the audience", set.issuer.audience));
}

Result<void> OperationTraits<SetIssuer>::validate(const SetIssuer& set) {
  Result<void> valid =
      first_error(check_issuer_settings(set),
                  check_count("the key set", set.issuer.keys.size(), "keys", limits::kMaxIssuerKeys));
  for (const auth::IssuerKey& key : set.issuer.keys) {
    if (!valid) break;
    valid = first_error(check_text("a key's ID", key.id, limits::kMaxIssuerKeyIdBytes),
                        check_text("a public key", key.jwk, limits::kMaxIssuerKeyBytes));
  }
  return valid;
}

Reply OperationTraits<SetIssuer>::apply(const SetIssuer& set, Tables& tables) {
  if (auto valid = validate(set); !valid) return fail(std::move(valid).error());
  auto has_changed = tables.auth.set_issuer(set.name, set.issuer, tables.wall_time,
                                            lock::later(tables.wall_time, set.overlap));
  if (!has_changed) return fail(std::move(has_changed).error());
  if (*has_changed) record_issuer_change(tables, set.name);
  return Done{tables.left_at()};
}

Reply OperationTraits<RemoveIssuer>::apply(const RemoveIssuer& remove, Tables& tables) {
  auto done = remove.key_id.empty() ? tables.auth.remove_issuer(remove.name)
                                    : tables.auth.remove_issuer_key(remove.name, remove.key_id);
  if (!done) return fail(std::move(done).error());
  record_issuer_change(tables, remove.name);
  return Done{tables.left_at()};
}

}  // namespace holdfast::state
