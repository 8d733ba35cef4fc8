#pragma once

#include <string>
#include <utility>

#include "node/ports/loop.h"
#include "rpc/auth/secrets.h"

namespace holdfast::test {

/// Cryptography that takes no time and hides nothing.
class FakeSecrets final : public rpc::Secrets {
 public:
  explicit FakeSecrets(node::Executor& loop) : loop_(loop) {}

  static std::string hash_of(const std::string& password) { return "hash of " + password; }

  void hash_password(std::string password, Callback<void(Result<std::string>)> done) override {
    loop_.post([hash = hash_of(password), done = std::move(done)]() mutable { done(hash); });
  }
  void verify_password(std::string password, std::string hash, Callback<void(Result<bool>)> done) override {
    ++verified;
    loop_.post([fits = hash_of(password) == hash, done = std::move(done)]() mutable { done(fits); });
  }
  std::string new_token() override { return std::to_string(++tokens_) + "-of-tokens"; }
  std::string digest(std::string_view text) override { return std::string(text); }

  int verified = 0;

 private:
  node::Executor& loop_;
  int tokens_ = 0;
};

}  // namespace holdfast::test
