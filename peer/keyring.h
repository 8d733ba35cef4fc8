#pragma once

#include <memory>
#include <string>
#include <utility>

namespace holdfast::peer {

/// The shared secrets of this member. Copies of a keyring share their contents, so that replace() reaches
/// every transport of the process. Thread: the loop's.
class Keyring {
 public:
  struct Secrets {
    std::string primary = {};  ///< empty: the member has no secret
    std::string extra = {};    ///< also accepted during a rotation; may be empty
    friend bool operator==(const Secrets&, const Secrets&) = default;
  };

  // NOLINTNEXTLINE(google-explicit-constructor): a single secret is a keyring
  Keyring(std::string primary = {}, std::string extra = {})
      : secrets_(std::make_shared<Secrets>(Secrets{std::move(primary), std::move(extra)})) {}

  bool empty() const { return secrets_->primary.empty(); }
  const Secrets& secrets() const { return *secrets_; }
  /// Applies to later handshakes. Requires: neither the old nor the new primary secret is empty.
  void replace(Secrets secrets) { *secrets_ = std::move(secrets); }

 private:
  std::shared_ptr<Secrets> secrets_;  // owners: all copies
};

}  // namespace holdfast::peer
