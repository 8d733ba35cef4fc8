#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "auth/token_id.h"
#include "state/operations/operation.h"

namespace holdfast::state {

/// Answered with the lease of a login, else with Done.
struct AddToken {
  std::string hash;
  std::string user;
  milliseconds ttl{0};
  /// Of a login with a password: the hash that the password matched, which the user must still have.
  std::string password_hash = {};
  std::optional<auth::VerifiedJwt> jwt = {};  ///< of a login with a JWT

  /// Otherwise an administrator issues a token that has no lease, and ends by the calendar.
  bool is_login() const { return !password_hash.empty() || jwt; }
};

struct EndToken {
  std::string hash;
};

struct RevokeToken {
  std::string user;
  std::string id;               ///< auth::token_id()
  bool may_have_ended = false;  ///< an unknown ID is recorded too, which ends the watches of that token
};

inline std::unexpected<Error> wrong_password() {
  return fail(Errc::kWrongPassword, "invalid user name or password");
}
inline std::unexpected<Error> auth_off() {
  return fail(Errc::kAuthOff, "authentication is not enabled, so there is no need to log in");
}
inline std::unexpected<Error> outdated_verification() {
  return fail(Errc::kUnavailable, "the issuer or the user changed while the JWT was verified; try again");
}

template <>
struct OperationTraits<AddToken> {
  static std::uint16_t level_of(const AddToken& add) { return add.jwt ? level::kIssuers : level::kUsers; }

  static Result<void> validate(const AddToken& add) {
    if (add.ttl < limits::kMinLeaseTtl || add.ttl > limits::kMaxLeaseTtl)
      return fail(Errc::kInvalidArgument, "a token's TTL must be between 100ms and 2500000h");
    return check_name("the user's name", add.user);
  }
  static void add_uses(const AddToken& token, Uses& uses) {
    if (!token.is_login()) uses.cluster(How::kAdminister);
  }

  static void encode(const AddToken& add, auto to) {
    auto out = to.initAddToken();
    out.setHash(as_data(add.hash));
    out.setUser(as_text(add.user));
    out.setTtlMs(count_of(add.ttl));
    out.setPasswordHash(as_text(add.password_hash));
    if (!add.jwt) return;
    auto jwt = out.initJwt();
    jwt.setSubjectName(as_text(add.jwt->subject_name));
    jwt.setIssuerRevision(add.jwt->issuer_revision);
    jwt.setExpiresMs(count_of(add.jwt->expires));
  }
  static bool is_in(auto from) { return from.isAddToken(); }
  static Result<AddToken> decode(auto from, const Blob&) {
    const auto in = from.getAddToken();
    AddToken add{string_of(in.getHash()), string_of(in.getUser()), time_of(in.getTtlMs()),
                 string_of(in.getPasswordHash())};
    if (in.hasJwt()) {
      const auto jwt = in.getJwt();
      add.jwt = {string_of(jwt.getSubjectName()), jwt.getIssuerRevision(), time_of(jwt.getExpiresMs())};
    }
    return add;
  }

  static Reply apply(const AddToken& add, Tables& tables) {
    const UserId user = tables.auth.id_of(add.user);
    if (!add.is_login()) return user ? issue(add, user, tables) : auth::no_user(add.user);
    if (tables.auth.mode() == auth::Mode::kOff) return auth_off();
    if (add.jwt && !tables.auth.accepts(user, *add.jwt)) return outdated_verification();
    if (!add.jwt && (!user || tables.auth.find(user)->password_hash != add.password_hash))
      return wrong_password();
    const LeaseId lease = tables.new_lease_id();
    tables.leases.grant(lease, add.ttl, false, lease::kOfLogin);
    tables.auth.add_token(add.hash, {user, lease, add.jwt ? add.jwt->expires : WallTime(0)});
    return LeaseGranted{lease, add.ttl};
  }

  static Reply issue(const AddToken& add, UserId user, Tables& tables) {
    tables.auth.forget_ended_tokens(tables.wall_time);
    if (auto room = check_count("the cluster", tables.auth.tokens().size() + 1, "tokens", limits::kMaxTokens);
        !room)
      return fail(room.error());
    const milliseconds ttl = std::min(add.ttl, limits::kMaxLeaseTtl);
    const ClusterTime ends_cluster =
        tables.feature_level >= level::kClocks ? lock::later(tables.time, ttl) : ClusterTime(0);
    tables.auth.add_token(add.hash, {user, {}, lock::later(tables.wall_time, ttl), ends_cluster});
    return Done{tables.left_at()};
  }
};

template <>
struct OperationTraits<EndToken> {
  static std::uint16_t level_of(const EndToken&) { return level::kUsers; }
  static Result<void> validate(const EndToken&) { return {}; }
  static void add_uses(const EndToken&, Uses& uses) { uses.login(); }

  static void encode(const EndToken& end, auto to) { to.setEndToken(as_data(end.hash)); }
  static bool is_in(auto from) { return from.isEndToken(); }
  static Result<EndToken> decode(auto from, const Blob&) { return EndToken{string_of(from.getEndToken())}; }

  /// A login's lease is left to end.
  static Reply apply(const EndToken& end, Tables& tables) {
    const auto token = tables.auth.tokens().find(end.hash);
    if (token != tables.auth.tokens().end() && tables.feature_level >= level::kRevocations)
      tables.auth.record_revocation(token->second.user, auth::token_id(end.hash));
    tables.auth.end_token(end.hash);
    return Done{tables.left_at()};
  }
};

template <>
struct OperationTraits<RevokeToken> {
  static std::uint16_t level_of(const RevokeToken& revoke) {
    return revoke.may_have_ended ? level::kRevocations : level::kTokenRotation;
  }

  /// The error does not repeat the ID, because the caller may have passed the token itself.
  static Result<void> validate(const RevokeToken& revoke) {
    if (!auth::hash_prefix_of(revoke.id)) {
      return fail(Errc::kInvalidArgument,
                  "a token ID has 16 hexadecimal digits; \"holdfast user tokens USER\" lists the IDs");
    }
    return check_name("the user's name", revoke.user);
  }
  static void add_uses(const RevokeToken& revoke, Uses& uses) {
    uses.names(How::kWrite, What::kUser, revoke.user);
  }

  static void encode(const RevokeToken& revoke, auto to) {
    auto out = revoke.may_have_ended ? to.initRevokeEndedToken() : to.initRevokeToken();
    out.setUser(as_text(revoke.user));
    out.setId(as_text(revoke.id));
  }
  static bool is_in(auto from) { return from.isRevokeToken() || from.isRevokeEndedToken(); }
  static Result<RevokeToken> decode(auto from, const Blob&) {
    const auto in = from.isRevokeToken() ? from.getRevokeToken() : from.getRevokeEndedToken();
    return RevokeToken{string_of(in.getUser()), string_of(in.getId()), from.isRevokeEndedToken()};
  }

  static Reply apply(const RevokeToken& revoke, Tables& tables) {
    auto done = tables.auth.revoke_token(revoke.user, revoke.id);
    if (!done && !(revoke.may_have_ended && done.error().code == Errc::kNotGranted))
      return fail(std::move(done).error());
    if (const auto prefix = auth::hash_prefix_of(revoke.id);
        prefix && tables.feature_level >= level::kRevocations)
      tables.auth.record_revocation(tables.auth.id_of(revoke.user), auth::token_id(*prefix));
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
