#include "peer/shared_secret.h"

#include "base/text.h"
#include "tls/sha256.h"

namespace holdfast::peer {

namespace {

constexpr std::size_t kNonceBytes = 32;
constexpr char kDialling = 'd';
constexpr char kAccepting = 'a';

std::unexpected<Error> no_secret() {
  return fail(Errc::kPermissionDenied,
              "one of the two members has no shared secret; use the same --peer-secret-file on every member, "
              "with --peer-secret optional until all members have it");
}

std::unexpected<Error> other_secret() {
  return fail(Errc::kPermissionDenied,
              "the two members have different secrets; use the same --peer-secret-file on every member, "
              "and --peer-extra-secret-file to rotate the secret");
}

}  // namespace

std::string SecretCheck::code(const std::string& secret, char side) const {
  return tls::hmac_sha256(secret, side + hex(hello_->cluster.value(), 16) + hex(hello_->member.value(), 16) +
                                      hex(hello_->expected.value(), 16) + hello_->nonce + nonce_);
}

Hello SecretCheck::greet(Hello hello) {
  if (!secret_.keyring.empty()) hello.nonce = tls::random_bytes(kNonceBytes);
  nonce_.clear();
  return hello_.emplace(std::move(hello));
}

Result<std::optional<Proof>> SecretCheck::as_dialling(const Decoded& frame) {
  if (secret_.keyring.empty() || !nonce_.empty()) return std::nullopt;
  const auto* const proof = std::get_if<Proof>(&frame);
  if (proof == nullptr) {
    // Other refusals need the proof too: by them a stranger could end this member.
    const auto* const refusal = std::get_if<Refusal>(&frame);
    if (secret_.is_optional || (refusal != nullptr && refusal->reason == RefusalReason::kEncryption))
      return std::nullopt;
    return no_secret();
  }
  nonce_ = proof->nonce;
  if (nonce_.size() != kNonceBytes) return other_secret();
  const Keyring::Secrets& secrets = secret_.keyring.secrets();
  for (const std::string& secret : {secrets.primary, secrets.extra}) {
    if (!secret.empty() && is_same_secret(proof->code, code(secret, kAccepting)))
      return Proof{{}, code(secret, kDialling)};
  }
  return other_secret();
}

Result<std::optional<Proof>> SecretCheck::as_accepting(const Decoded& frame) {
  if (hello_) {
    const auto* const proof = std::get_if<Proof>(&frame);
    if (proof == nullptr || expected_code_.empty() || !is_same_secret(proof->code, expected_code_))
      return other_secret();
    return std::nullopt;
  }
  hello_ = std::get<Hello>(frame);
  if (secret_.keyring.empty() || hello_->nonce.size() != kNonceBytes) {
    if (secret_.is_required()) return no_secret();
    return std::nullopt;
  }
  nonce_ = tls::random_bytes(kNonceBytes);
  const std::string& primary = secret_.keyring.secrets().primary;
  expected_code_ = code(primary, kDialling);
  return Proof{nonce_, code(primary, kAccepting)};
}

}  // namespace holdfast::peer
