#include "tls/sha256.h"

#include <openssl/evp.h>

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

}  // namespace holdfast::tls
