#include "server/import/bcrypt.h"

#include <crypt.h>

#include <charconv>
#include <memory>

#include "base/text.h"

namespace holdfast::server {

namespace {

// A hash has the form $2a$10$, followed by the salt and the digest.
constexpr std::size_t kBcryptBytes = 60;
constexpr std::size_t kVariantBytes = 4;
constexpr unsigned kMinBcryptCost = 4;
constexpr std::size_t kSignificantBytes = 72;
constexpr std::string_view kBcryptDigits = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

}  // namespace

bool is_supported_bcrypt(std::string_view hash) {
  if (hash.size() != kBcryptBytes || hash[6] != '$') return false;
  if (!hash.starts_with("$2a$") && !hash.starts_with("$2b$") && !hash.starts_with("$2y$")) return false;
  unsigned cost = 0;
  return std::from_chars(&hash[4], &hash[6], cost).ptr == &hash[6] && cost >= kMinBcryptCost &&
         cost <= kMaxBcryptCost && hash.find_first_not_of(kBcryptDigits, 7) == std::string_view::npos;
}

bool matches_bcrypt(const std::string& password, const std::string& hash) {
  const std::string phrase = password.substr(0, kSignificantBytes);
  // libcrypt stops at a zero byte, and would accept the password followed by anything.
  if (phrase.find('\0') != std::string::npos) return false;
  // Go computes all variants like $2b$, whereas libcrypt alters $2a$ for some non-ASCII passwords.
  const std::string expected = "$2b$" + hash.substr(kVariantBytes);
  const auto scratch = std::make_unique<crypt_data>();
  const char* const found = crypt_rn(phrase.c_str(), expected.c_str(), scratch.get(), sizeof *scratch);
  return found != nullptr && is_same_secret(found, expected);
}

}  // namespace holdfast::server
