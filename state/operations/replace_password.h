#pragma once

#include <string>

#include "state/operations/change_auth.h"
#include "state/operations/operation.h"
#include "state/operations/tokens.h"

namespace holdfast::state {

/// A user's change of their own password. The leader has verified the current password, so the command needs
/// no permission.
struct ReplacePassword {
  std::string user;
  std::string current_hash;  ///< that the password was verified against; the user must still have this hash
  std::string new_hash;
};

template <>
struct OperationTraits<ReplacePassword> {
  static std::uint16_t level_of(const ReplacePassword&) { return level::kTokenRotation; }

  static Result<void> validate(const ReplacePassword& replace) {
    if (replace.new_hash.empty()) return fail(Errc::kInvalidArgument, "the new password is empty");
    return check_name("the user's name", replace.user);
  }
  static void add_uses(const ReplacePassword&, Uses&) {}

  static void encode(const ReplacePassword& replace, auto to) {
    auto out = to.initReplacePassword();
    out.setUser(as_text(replace.user));
    out.setCurrentHash(as_text(replace.current_hash));
    out.setNewHash(as_text(replace.new_hash));
  }
  static bool is_in(auto from) { return from.isReplacePassword(); }
  static Result<ReplacePassword> decode(auto from, const Blob&) {
    const auto in = from.getReplacePassword();
    return ReplacePassword{string_of(in.getUser()), string_of(in.getCurrentHash()),
                           string_of(in.getNewHash())};
  }

  static Reply apply(const ReplacePassword& replace, Tables& tables) {
    const auth::User* const user = tables.auth.find(tables.auth.id_of(replace.user));
    if (user == nullptr || user->password_hash.empty() || user->password_hash != replace.current_hash)
      return wrong_password();
    return OperationTraits<auth::Change>::apply({.action = auth::Change::Action::kSetPassword,
                                                 .name = replace.user,
                                                 .password_hash = replace.new_hash},
                                                tables);
  }
};

}  // namespace holdfast::state
