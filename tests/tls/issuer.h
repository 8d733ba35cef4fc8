#pragma once

#include <openssl/x509v3.h>

#include <cstdint>
#include <ctime>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/temporary_directory.h"
#include "tls/certificates.h"
#include "tls/credentials.h"
#include "tls/pem.h"

/// Certificates as other programs make them.
namespace holdfast::tls::test {

constexpr std::int64_t kDay = 86'400;

inline Validity days(int from, int to) {
  const std::int64_t now = std::time(nullptr);
  return {now + from * kDay, now + to * kDay};
}

/// A certificate with its key.
struct Issued {
  std::shared_ptr<X509> certificate;
  std::shared_ptr<EVP_PKEY> key;

  std::string pem() const { return to_pem(*certificate); }
  Identity identity() const { return {pem(), to_pem(*key)}; }
};

struct Request {
  std::string name;
  std::vector<std::string> extensions = {};  ///< as in OpenSSL's configuration: "basicConstraints=CA:TRUE"
  Validity validity = days(-1, 1);
  std::shared_ptr<EVP_PKEY> key = nullptr;  ///< null: a new one
  long number = 0;                          ///< 0: one that no other has
};

/// `issuer`: null: it signs itself.
inline Issued issue(const Request& request, const Issued* issuer = nullptr) {
  static long last_number = 1000;
  Issued made{{X509_new(), X509_free}, request.key};
  if (!made.key) made.key = {EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free};
  X509* const certificate = made.certificate.get();
  const Issued& by = issuer ? *issuer : made;
  X509_set_version(certificate, X509_VERSION_3);
  X509_set_pubkey(certificate, made.key.get());
  ASN1_INTEGER_set(X509_get_serialNumber(certificate), request.number ? request.number : ++last_number);
  ASN1_TIME_set(X509_getm_notBefore(certificate), request.validity.begins);
  ASN1_TIME_set(X509_getm_notAfter(certificate), request.validity.ends);
  X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName, MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(request.name.c_str()), -1, -1, 0);
  X509_set_issuer_name(certificate, X509_get_subject_name(by.certificate.get()));
  for (const std::string& extension : request.extensions) {
    INFO(extension);
    const std::size_t equals = extension.find('=');
    X509V3_CTX context;
    X509V3_set_ctx(&context, by.certificate.get(), certificate, nullptr, nullptr, 0);
    const std::unique_ptr<X509_EXTENSION, Free<X509_EXTENSION_free>> made_extension(X509V3_EXT_conf(
        nullptr, &context, extension.substr(0, equals).c_str(), extension.substr(equals + 1).c_str()));
    REQUIRE(made_extension);
    X509_add_ext(certificate, made_extension.get(), -1);
  }
  REQUIRE(X509_sign(certificate, by.key.get(), EVP_sha256()) > 0);
  return made;
}

inline const std::vector<std::string> kAuthority = {"basicConstraints=critical,CA:TRUE",
                                                    "keyUsage=critical,keyCertSign,cRLSign",
                                                    "subjectKeyIdentifier=hash"};

/// Of a server that calls as well, at localhost.
inline const std::vector<std::string> kMember = {
    "basicConstraints=CA:FALSE", "extendedKeyUsage=serverAuth,clientAuth", "subjectAltName=DNS:localhost"};

/// Files for Credentials, in a directory of their own.
class Side {
 public:
  /// `chain`: sent along, in PEM; `authorities` and `lists` as well.
  Side(const Issued& own, const std::string& authorities, const std::string& chain = "",
       const std::string& lists = "") {
    files_ = {write("cert.pem", own.pem() + chain), write("key.pem", to_pem(*own.key)), "", ""};
    if (!authorities.empty()) files_.authorities = write("ca.pem", authorities);
    if (!lists.empty()) files_.revoked = write("crl.pem", lists);
  }

  std::shared_ptr<Credentials> load(bool between_members = false) const {
    auto loaded = Credentials::load({.files = files_,
                                     .callers = Settings::Callers::kMustBeCertified,
                                     .between_members = between_members});
    if (!loaded) FAIL(loaded.error().message);
    return *loaded;
  }
  std::string write(const std::string& name, const std::string& text) const {
    std::ofstream(directory_.file(name), std::ios::trunc) << text;
    return directory_.file(name);
  }

 private:
  TemporaryDirectory directory_;
  Files files_;
};

}  // namespace holdfast::tls::test
