#include "tls/pem_file.h"
#include "tls/pem.h"

#include <openssl/pem.h>
#include <openssl/pkcs7.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>
#include <memory>
#include <string>

#include "tests/catch.h"
#include "tests/temporary_directory.h"
#include "tls/certificates.h"

namespace holdfast::tls {
namespace {

using Catch::Contains;

constexpr Validity kYear{1'700'000'000, 1'731'536'000};

std::string replaced(std::string text, const std::string& what, const std::string& by) {
  for (std::size_t at = text.find(what); at != std::string::npos; at = text.find(what, at + by.size())) {
    text.replace(at, what.size(), by);
  }
  return text;
}

std::string utf16(const std::string& text, bool big_endian) {
  std::string wide;
  for (const char c : text) wide += big_endian ? std::string{'\0', c} : std::string{c, '\0'};
  return wide;
}

std::string content_of(BIO& buffer) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(&buffer, &data);
  return {data, static_cast<std::size_t>(size)};
}

class PemFile {
 public:
  PemFile() {
    const auto authority = make_authority("authority", kYear);
    REQUIRE(authority);
    const auto list = revoke(*authority, "", {authority->certificate}, kYear);
    REQUIRE(list);
    certificate = authority->certificate;
    key = authority->key;
    clean = certificate + key + *list;
  }

  Result<std::string> read(const std::string& content) const {
    std::ofstream(path, std::ios::binary) << content;
    return read_pem_file(path);
  }
  std::string refusal(const std::string& content) const {
    const auto text = read(content);
    REQUIRE_FALSE(text);
    CHECK_THAT(text.error().message, Contains('"' + path + '"'));
    return text.error().message;
  }

  TemporaryDirectory directory;
  const std::string path = directory.file("n1.pem");
  std::string certificate;
  std::string key;
  std::string clean;  // one of each kind
};

TEST_CASE_METHOD(PemFile, "a PEM file reads the same however it was saved") {
  CHECK(read(clean) == clean);
  CHECK(read("\xEF\xBB\xBF" + clean) == clean);
  CHECK(read(clean + '\0') == clean);
  CHECK(read(replaced(clean, "\n", "\r\r\n")) == clean);
  CHECK(read(replaced(clean, "\n", "\r\n")) == clean);
  CHECK(read(replaced(clean, "\n", "\r")) == clean);
  CHECK(read(replaced(clean, "\n", " \t\n")) == clean);
  CHECK(read(clean.substr(0, clean.size() - 1)) == clean);
  CHECK(read("Subject: n1\nfrom the authority \xE2\x80\x93\n" + clean + "\n-- \nRegards\n") == clean);
  CHECK(read(certificate + "\xEF\xBB\xBF" + clean) == certificate + clean);  // two files joined
}

// OpenSSL alone would skip such a block, and a member would then accept the revoked certificates.
TEST_CASE_METHOD(PemFile, "a reformatted block after a valid block is an error") {
  const std::string list = clean.substr(certificate.size() + key.size());
  for (const std::string& reformatted :
       {"    " + replaced(list, "\n", "\n    "), "> " + replaced(list, "\n", "\n> "),
        "\"" + replaced(list, "\n", "\",\n\"") + "\"", replaced(list, "\n", "\\n"),
        replaced(list, "\n", " ")}) {
    INFO(reformatted);
    CHECK_THAT(refusal(key + reformatted + "\n" + certificate), Contains("reformatted PEM block in line 6"));
  }
}

// A revocation list that PowerShell had appended in UTF-16 was skipped as text between the blocks.
TEST_CASE_METHOD(PemFile, "a file that is partly or completely UTF-16 or DER is an error") {
  const std::string wide = "\xFF\xFE" + utf16(clean, false);
  unsigned char* encoded = nullptr;
  const int size = i2d_X509_CRL(revocation_lists_in(clean)->front().get(), &encoded);
  REQUIRE(size > 0);
  const std::string der(encoded, encoded + size);
  OPENSSL_free(encoded);
  for (const std::string& content :
       {wide, utf16(clean, true), clean + wide, wide + clean, der, clean + der}) {
    CHECK_THAT(refusal(content), Contains("save text as UTF-8") && Contains("convert DER with openssl"));
  }
}

TEST_CASE_METHOD(PemFile, "OpenSSL's other PEM forms of keys and certificates are accepted") {
  const Buffer output(BIO_new(BIO_s_mem()));
  REQUIRE(PEM_write_bio_X509_AUX(output.get(), certificates_in(certificate)->front().get()) == 1);
  REQUIRE(PEM_write_bio_PrivateKey_traditional(output.get(), key_in(key)->get(), nullptr, nullptr, 0, nullptr,
                                               nullptr) == 1);
  const std::string text = content_of(*output);
  REQUIRE_THAT(text, Contains("BEGIN TRUSTED CERTIFICATE") && Contains("BEGIN EC PRIVATE KEY"));
  CHECK(read(text) == certificate + key);
}

TEST_CASE_METHOD(PemFile, "a chain in PKCS#7 reads as PEM") {
  const std::shared_ptr<BIO> text(BIO_new_mem_buf(certificate.data(), -1), BIO_free);
  const std::shared_ptr<X509> one(PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr), X509_free);
  const std::shared_ptr<PKCS7> chain(PKCS7_new(), PKCS7_free);
  REQUIRE((PKCS7_set_type(chain.get(), NID_pkcs7_signed) == 1 &&
           PKCS7_content_new(chain.get(), NID_pkcs7_data) == 1));
  const auto written = [&] {
    const Buffer output(BIO_new(BIO_s_mem()));
    REQUIRE(PEM_write_bio_PKCS7(output.get(), chain.get()) == 1);
    return content_of(*output);
  };
  CHECK_THAT(refusal(written()), Contains("has no certificate"));
  REQUIRE(PKCS7_add_certificate(chain.get(), one.get()) == 1);
  REQUIRE(PKCS7_add_certificate(chain.get(), one.get()) == 1);
  CHECK(read(written()) == certificate + certificate);
}

TEST_CASE_METHOD(PemFile, "parameters, public keys and requests beside the wanted are passed over") {
  const std::string parameters =
      "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";
  CHECK(read(parameters + clean) == clean);
  CHECK_THAT(refusal(parameters), Contains("no certificate"));
}

TEST_CASE_METHOD(PemFile, "a file that is damaged says where") {
  CHECK_THAT(refusal(clean.substr(0, clean.size() - 100)), Contains("truncated"));
  CHECK_THAT(refusal(certificate.substr(0, 300) + key), Contains("truncated") && Contains("line 1;"));
  std::string changed = certificate;
  changed[100] = '*';
  CHECK_THAT(refusal("\n" + changed), Contains("PEM block in line 2"));
  changed = certificate;
  changed.erase(100, 4);
  CHECK_THAT(refusal(key + changed), Contains("PEM block in line 6 that is not a valid certificate"));
  changed = certificate;
  changed.erase(100, 1);
  CHECK_THAT(refusal(changed), Contains("PEM block in line 1"));
}

TEST_CASE_METHOD(PemFile, "a file that is something else says what it is") {
  CHECK_THAT(refusal(""), Contains("is empty"));
  CHECK_THAT(refusal("cert = n1"), Contains("is not in PEM format"));
  CHECK_THAT(refusal("-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n"),
             Contains("passphrase") && Contains("openssl pkey"));
  CHECK_THAT(
      refusal("-----BEGIN EC PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\nAAAA\n"
              "-----END EC PRIVATE KEY-----\n"),
      Contains("passphrase"));
  CHECK_THAT(refusal(std::string(1'100'000, '\n') + clean), Contains("larger than 1 MiB"));
}

TEST_CASE_METHOD(PemFile, "what is no readable file says why") {
  const auto message = [](const std::string& name) {
    const auto text = read_pem_file(name);
    REQUIRE_FALSE(text);
    return text.error().message;
  };
  CHECK_THAT(message(path), Contains(path) && Contains("does not exist"));
  CHECK_THAT(message(directory.path().string()), Contains("is a directory"));
  REQUIRE(read(clean));
  REQUIRE(chmod(path.c_str(), 0) == 0);
  // Root can read any file, so this thread reads as another user. Without root, setfsuid() has no effect.
  constexpr uid_t kNobody = 65534;
  REQUIRE(chmod(directory.path().c_str(), 0755) == 0);
  setfsuid(kNobody);
  const auto denied = read_pem_file(path);
  setfsuid(geteuid());
  REQUIRE_FALSE(denied);
  CHECK_THAT(denied.error().message,
             Contains("Permission denied") && Contains("give the user of this process read permission"));
}

}  // namespace
}  // namespace holdfast::tls
