#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "schema/api.capnp.h"
#include "schema/fields.h"

/// The two forms of an error: base/result.h inside, schema/api.capnp on the wire.
namespace holdfast {

/// The text of `reason` on the wire. Empty for Reason::kNone.
constexpr std::string_view name_of(Reason reason) {
  if (reason == Reason::kSessionExpired) return "session_expired";
  if (reason == Reason::kQuotaExceeded) return "quota_exceeded";
  if (reason == Reason::kRuleViolated) return "rule_violated";
  if (reason == Reason::kLocksPaused) return "locks_paused";
  return reason == Reason::kAlreadyReleased ? "already_released" : "";
}

/// A reason from a later version reads as Reason::kNone.
constexpr Reason reason_named(std::string_view name) {
  for (const Reason reason : {Reason::kSessionExpired, Reason::kAlreadyReleased, Reason::kQuotaExceeded,
                              Reason::kRuleViolated, Reason::kLocksPaused}) {
    if (name == name_of(reason)) return reason;
  }
  return Reason::kNone;
}

inline void write_error(const Error& error, schema::Error::Builder out) {
  out.setCode(static_cast<std::uint16_t>(error.code));
  out.setMessage(as_text(error.message));
  out.setRevision(error.revision.value());
  if (error.reason != Reason::kNone) out.setReason(as_text(std::string(name_of(error.reason))));
}

inline Error read_error(schema::Error::Reader error) {
  return {static_cast<Errc>(error.getCode()), string_of(error.getMessage()), Revision(error.getRevision()),
          reason_named(error.getReason().cStr())};
}

/// A method without an outcome refuses a caller by an exception: "permission_denied: ...".
inline std::optional<Error> access_refusal_in(const kj::Exception& exception) {
  constexpr std::string_view kRemote = "remote exception: ";
  std::string_view text = exception.getDescription().cStr();
  if (text.starts_with(kRemote)) text.remove_prefix(kRemote.size());
  for (const Errc code : {Errc::kNotLoggedIn, Errc::kInvalidToken, Errc::kPermissionDenied}) {
    const std::string start = std::string(name_of(code)) + ": ";
    if (text.starts_with(start)) return Error{code, std::string(text.substr(start.size()))};
  }
  return std::nullopt;
}

}  // namespace holdfast
