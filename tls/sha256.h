#pragma once

#include <memory>
#include <string>
#include <string_view>

namespace holdfast::tls {

/// SHA-256 of bytes that come in pieces.
class Sha256 {
 public:
  static constexpr std::size_t kBytes = 32;

  Sha256();
  ~Sha256();
  Sha256(const Sha256&) = delete;
  Sha256& operator=(const Sha256&) = delete;

  void add(std::string_view bytes);
  /// Once. Returns: kBytes bytes.
  std::string finish();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

std::string hmac_sha256(std::string_view key, std::string_view message);

/// Only for the WebSocket handshake, which does not depend on its strength.
std::string sha1(std::string_view bytes);
/// From the system's generator: for salts, tokens and challenges.
std::string random_bytes(std::size_t count);

}  // namespace holdfast::tls
