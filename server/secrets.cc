#include "server/secrets.h"

#include <argon2.h>

#include <array>
#include <utility>

#include "server/import/bcrypt.h"
#include "server/out_of_memory.h"
#include "tls/sha256.h"

namespace holdfast::server {

namespace {

// A hash names them, so they can be raised without touching those that there are.
constexpr std::uint32_t kPasses = 2;
constexpr std::uint32_t kMemoryKiB = 19 * 1024;
constexpr std::size_t kSaltBytes = 16;
constexpr std::size_t kHashBytes = 32;
constexpr std::size_t kTokenLetters = 32;  // of four bits each

std::unexpected<Error> cannot_hash() {
  return fail(Errc::kOverloaded,
              "this member does not have enough memory to check a password; try again later");
}

Result<std::string> argon2_of(const std::string& password) {
  const std::string salt = tls::random_bytes(kSaltBytes);
  std::array<char, 128> encoded{};
  const int status =
      argon2id_hash_encoded(kPasses, kMemoryKiB, 1, password.data(), password.size(), salt.data(),
                            salt.size(), kHashBytes, encoded.data(), encoded.size());
  if (status != ARGON2_OK) return cannot_hash();
  return std::string(encoded.data());
}

Result<bool> matches(const std::string& password, const std::string& hash) {
  if (hash.empty()) return argon2_of(password) ? Result<bool>(false) : cannot_hash();
  if (is_supported_bcrypt(hash)) return matches_bcrypt(password, hash);
  const int status = argon2id_verify(hash.c_str(), password.data(), password.size());
  if (status == ARGON2_MEMORY_ALLOCATION_ERROR) return cannot_hash();
  return status == ARGON2_OK;
}

}  // namespace

Result<std::string> hash_password_now(const std::string& password) { return argon2_of(password); }

void Argon2Secrets::hash_password(std::string password, Callback<void(Result<std::string>)> done) {
  auto work = [password = std::move(password)] {
    tolerate_failed_malloc_on_this_thread();
    return argon2_of(password);
  };
  job_.run(std::move(work), cannot_hash(), std::move(done));
}

void Argon2Secrets::verify_password(std::string password, std::string hash,
                                    Callback<void(Result<bool>)> done) {
  auto work = [password = std::move(password), hash = std::move(hash)] {
    tolerate_failed_malloc_on_this_thread();
    return matches(password, hash);
  };
  job_.run(std::move(work), cannot_hash(), std::move(done));
}

std::string Argon2Secrets::new_token() {
  std::string letters = tls::random_bytes(kTokenLetters);
  for (char& letter : letters) letter = static_cast<char>('a' + (letter & 15));
  return letters;
}

std::string Argon2Secrets::digest(std::string_view text) {
  tls::Sha256 digest;
  digest.add(text);
  return digest.finish();
}

}  // namespace holdfast::server
