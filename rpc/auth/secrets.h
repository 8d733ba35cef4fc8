#pragma once

#include <string>
#include <string_view>

#include "base/callback.h"
#include "base/result.h"

namespace holdfast::rpc {

/// The cryptography behind passwords and tokens. Thread: the loop's, where callbacks run too, never within
/// the call.
class Secrets {
 public:
  virtual ~Secrets() = default;

  /// Slow, off the loop. With a new salt. Errors: kOverloaded, for want of memory.
  virtual void hash_password(std::string password, Callback<void(Result<std::string>)> done) = 0;
  /// Takes as long as that, also if `hash` is empty, which no password fits.
  virtual void verify_password(std::string password, std::string hash, Callback<void(Result<bool>)> done) = 0;
  /// Letters that nobody can guess.
  virtual std::string new_token() = 0;
  /// Fast, and the same on all members.
  virtual std::string digest(std::string_view text) = 0;
};

}  // namespace holdfast::rpc
