#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "peer/codec.h"
#include "peer/keyring.h"

/// Members without TLS prove to each other that they are members.
namespace holdfast::peer {

struct SharedSecret {
  Keyring keyring = {};
  bool is_optional = false;  ///< members that have none are taken too, while a cluster moves

  bool is_required() const { return !keyring.empty() && !is_optional; }
};

/// One side of one connection, until the other has proved that it has the secret, or need not.
///
///     dialling                        accepting
///     Hello with a nonce      -->
///                             <--     Proof with a nonce
///     Proof                   -->     only here the Hello counts
///                             <--     Hello, or Refusal
///
/// The accepting side uses its primary secret. The dialling side accepts either of its secrets, and responds
/// with the secret that matched.
class SecretCheck {
 public:
  explicit SecretCheck(const SharedSecret& secret) : secret_(secret) {}

  /// Begins the dialling side. Returns: the Hello to send.
  Hello greet(Hello hello);
  /// Takes a frame of the handshake. Returns: what to send before the next is read; nullopt: the dialling
  /// side may believe this frame, the accepting side hello(). Errors: kPermissionDenied.
  Result<std::optional<Proof>> as_dialling(const Decoded& frame);
  /// Requires: the first frame is a Hello.
  Result<std::optional<Proof>> as_accepting(const Decoded& frame);
  /// The dialling side's, once there is one.
  const std::optional<Hello>& hello() const { return hello_; }

 private:
  /// Over the side, so that no proof serves as the other's, the cluster, both members and both nonces.
  std::string code(const std::string& secret, char side) const;

  const SharedSecret& secret_;
  std::optional<Hello> hello_;
  std::string nonce_;          // of the accepting side
  std::string expected_code_;  // stored, because the keyring can change before the dialling side responds
};

}  // namespace holdfast::peer
