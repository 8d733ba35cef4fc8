#include "tls/pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <utility>

#include "base/check.h"

namespace holdfast::tls {

namespace {

Buffer reader(const std::string& text) {
  return Buffer(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

template <typename Write>
std::string written(const Write& write) {
  const Buffer buffer(BIO_new(BIO_s_mem()));
  INVARIANT(buffer && write(buffer.get()) == 1, "OpenSSL writes what it has read or made");
  char* data = nullptr;
  const long size = BIO_get_mem_data(buffer.get(), &data);
  return std::string(data, static_cast<std::size_t>(size));
}

/// Without it OpenSSL would ask for a passphrase at the terminal.
int no_passphrase(char*, int, int, void*) { return -1; }

/// The text has ended, and nothing was wrong.
bool is_at_end() { return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE; }

template <typename Owner, auto kRead>
Result<std::vector<Owner>> all_in(const std::string& text, const std::string& what) {
  ERR_clear_error();
  std::vector<Owner> found;
  const Buffer buffer = reader(text);
  while (Owner one{kRead(buffer.get(), nullptr, no_passphrase, nullptr)}) found.push_back(std::move(one));
  if (!is_at_end()) return refused(what + " " + std::to_string(found.size() + 1) + " cannot be read");
  ERR_clear_error();
  if (found.empty()) return fail(Errc::kInvalidArgument, "there is no " + what);
  return found;
}

}  // namespace

std::string to_pem(X509& certificate) {
  return written([&](BIO* buffer) { return PEM_write_bio_X509(buffer, &certificate); });
}

std::string to_pem(X509_CRL& list) {
  return written([&](BIO* buffer) { return PEM_write_bio_X509_CRL(buffer, &list); });
}

std::string to_pem(EVP_PKEY& key) {
  return written([&](BIO* buffer) {
    return PEM_write_bio_PKCS8PrivateKey(buffer, &key, nullptr, nullptr, 0, nullptr, nullptr);
  });
}

Result<std::vector<Certificate>> certificates_in(const std::string& text) {
  return all_in<Certificate, PEM_read_bio_X509>(text, "certificate");
}

Result<std::vector<RevocationList>> revocation_lists_in(const std::string& text) {
  return all_in<RevocationList, PEM_read_bio_X509_CRL>(text, "revocation list");
}

Result<Key> key_in(const std::string& text) {
  ERR_clear_error();
  Key key(PEM_read_bio_PrivateKey(reader(text).get(), nullptr, no_passphrase, nullptr));
  if (key) return key;
  if (text.find("PRIVATE KEY-----") == std::string::npos) {
    return fail(Errc::kInvalidArgument, "there is no private key");
  }
  return refused("the private key cannot be read");
}

std::unexpected<Error> refused(const std::string& what) {
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return fail(Errc::kInvalidArgument, reason ? what + ": " + reason : what);
}

}  // namespace holdfast::tls
