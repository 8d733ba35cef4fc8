#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/random.h"
#include "base/time.h"
#include "rpc/auth/secrets.h"

namespace holdfast::sim {

/// Hides nothing and costs nothing, but takes its time: a hash is "SALT:PASSWORD".
class PlainSecrets final : public rpc::Secrets {
 public:
  /// Runs a task in the member's process after a while.
  using After = std::function<void(Duration, Callback<void()>)>;

  PlainSecrets(After after, Random random) : after_(std::move(after)), random_(random) {}

  static std::string password_in(const std::string& hash) { return hash.substr(hash.find(':') + 1); }
  static bool fits(const std::string& password, const std::string& hash) {
    return !hash.empty() && password_in(hash) == password;
  }

  void hash_password(std::string password, Callback<void(Result<std::string>)> done) override {
    std::string hash = new_token() + ":" + password;
    after_(work(), [hash = std::move(hash), done = std::move(done)]() mutable { done(hash); });
  }
  void verify_password(std::string password, std::string hash, Callback<void(Result<bool>)> done) override {
    after_(work(), [is_right = fits(password, hash), done = std::move(done)]() mutable { done(is_right); });
  }
  std::string new_token() override { return std::to_string(random_.next()); }
  std::string digest(std::string_view text) override { return "#" + std::string(text); }

 private:
  Duration work() { return milliseconds(random_.between(1, 20)); }

  After after_;
  Random random_;
};

}  // namespace holdfast::sim
