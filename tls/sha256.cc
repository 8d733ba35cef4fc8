#include "tls/sha256.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <openssl/sha.h>
#include "base/check.h"
#include "tls/pem.h"

namespace holdfast::tls {

struct Sha256::State {
  std::unique_ptr<EVP_MD_CTX, Free<EVP_MD_CTX_free>> context{EVP_MD_CTX_new()};
};

namespace {

constexpr const char* kNeverFails = "OpenSSL has SHA-256, and memory for it";

}  // namespace

Sha256::Sha256() : state_(std::make_unique<State>()) {
  INVARIANT(state_->context && EVP_DigestInit_ex(state_->context.get(), EVP_sha256(), nullptr) == 1,
            kNeverFails);
}

Sha256::~Sha256() = default;

void Sha256::add(std::string_view bytes) {
  INVARIANT(EVP_DigestUpdate(state_->context.get(), bytes.data(), bytes.size()) == 1, kNeverFails);
}

std::string Sha256::finish() {
  std::string digest(kBytes, '\0');
  auto* const out = reinterpret_cast<unsigned char*>(digest.data());
  INVARIANT(EVP_DigestFinal_ex(state_->context.get(), out, nullptr) == 1, kNeverFails);
  return digest;
}

std::string hmac_sha256(std::string_view key, std::string_view message) {
  std::string code(Sha256::kBytes, '\0');
  const bool made = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                         reinterpret_cast<const unsigned char*>(message.data()), message.size(),
                         reinterpret_cast<unsigned char*>(code.data()), nullptr) != nullptr;
  INVARIANT(made, "anybody could give a proof that is all zeros");
  return code;
}

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  const int made = RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count));
  INVARIANT(made == 1, "a secret could be guessed");
  return bytes;
}

std::string sha1(std::string_view bytes) {
  std::string digest(SHA_DIGEST_LENGTH, '\0');
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
       reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

}  // namespace holdfast::tls
