#pragma once

#include <openssl/bio.h>
#include <openssl/bn.h>
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"

/// Between PEM texts and OpenSSL's objects.
namespace holdfast::tls {

/// OpenSSL's objects, freed by who holds them.
template <auto kFree>
struct Free {
  template <typename T>
  void operator()(T* object) const {
    kFree(object);
  }
};

using Certificate = std::unique_ptr<X509, Free<X509_free>>;
using RevocationList = std::unique_ptr<X509_CRL, Free<X509_CRL_free>>;
using Key = std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>>;
using Buffer = std::unique_ptr<BIO, Free<BIO_free>>;
using Number = std::unique_ptr<BIGNUM, Free<BN_free>>;
using Time = std::unique_ptr<ASN1_TIME, Free<ASN1_TIME_free>>;
using AlternativeNames = std::unique_ptr<GENERAL_NAMES, Free<GENERAL_NAMES_free>>;

std::string to_pem(X509& certificate);
std::string to_pem(X509_CRL& list);
/// PKCS#8, not encrypted.
std::string to_pem(EVP_PKEY& key);

/// Errors, as of all these: kInvalidArgument, saying what the text is not, or what is wrong with it.
/// Returns: at least one.
Result<std::vector<Certificate>> certificates_in(const std::string& text);
Result<std::vector<RevocationList>> revocation_lists_in(const std::string& text);
Result<Key> key_in(const std::string& text);

/// What OpenSSL could not do, with its reason; forgets its errors.
std::unexpected<Error> refused(const std::string& what);

}  // namespace holdfast::tls
