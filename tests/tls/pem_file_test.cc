#include "tls/pem_file.h"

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
  CHECK(read("\xFF\xFE" + utf16(clean, false)) == clean);
  CHECK(read("\xFE\xFF" + utf16(clean, true)) == clean);
  CHECK(read(utf16(clean, false)) == clean);
  CHECK(read(replaced(clean, "\n", "\r\n")) == clean);
  CHECK(read(replaced(clean, "\n", "\r")) == clean);
  CHECK(read(replaced(clean, "\n", "\n\n")) == clean);
  CHECK(read(clean.substr(0, clean.size() - 1)) == clean);
  CHECK(read("Subject: n1\nfrom the authority \xE2\x80\x93\n" + clean + "\n-- \nRegards\n") == clean);
  CHECK(read("    " + replaced(clean, "\n", "  \n    ")) == clean);
  CHECK(read("> " + replaced(clean, "\n", "\n> ")) == clean);
  CHECK(read("\xC2\xA0" + replaced(clean, "\n", "\n\xC2\xA0")) == clean);
  CHECK(read("\"" + replaced(clean, "\n", "\",\n\"") + "\"") == clean);
  CHECK(read("{\"pem\":\"" + replaced(replaced(clean, "/", "\\/"), "\n", "\\n") + "\"}") == clean);
  CHECK(read(replaced(clean, "\n", " ")) == clean);
  CHECK(read(certificate + "\xEF\xBB\xBF" + clean) == certificate + clean);  // two files joined
}

TEST_CASE_METHOD(PemFile, "a file in DER reads as PEM") {
  const auto blocks = find_pem_blocks(clean);
  REQUIRE(blocks);
  REQUIRE(blocks->size() == 3);
  std::string all;
  std::string read_singly;
  for (const PemBlock& block : *blocks) {
    const auto text = read(block.bytes);
    REQUIRE(text);
    read_singly += *text;
    all += block.bytes;
  }
  CHECK(read_singly == clean);
  CHECK(read(all) == clean);
  // An Ed25519 key is so short that its length takes one byte.
  const std::string small =
      "-----BEGIN PRIVATE "
      "KEY-----\nMC4CAQAwBQYDK2VwBCIEIKCiyxvXvd3QrxtFVHZf+u8GeL0UoXZww5Kk9jqueVHA\n-----END PRIVATE "
      "KEY-----\n";
  const auto block = find_pem_blocks(small);
  REQUIRE(block);
  CHECK(read(block->front().bytes) == small);
}

TEST_CASE_METHOD(PemFile, "a chain in PKCS#7 reads as PEM") {
  const std::shared_ptr<BIO> text(BIO_new_mem_buf(certificate.data(), -1), BIO_free);
  const std::shared_ptr<X509> one(PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr), X509_free);
  const std::shared_ptr<PKCS7> chain(PKCS7_new(), PKCS7_free);
  REQUIRE((PKCS7_set_type(chain.get(), NID_pkcs7_signed) == 1 &&
           PKCS7_content_new(chain.get(), NID_pkcs7_data) == 1));
  const auto written = [&] {
    std::string der(static_cast<std::size_t>(i2d_PKCS7(chain.get(), nullptr)), '\0');
    auto* at = reinterpret_cast<unsigned char*>(der.data());
    i2d_PKCS7(chain.get(), &at);
    return der;
  };
  CHECK_THAT(refusal(written()), Contains("without certificates"));
  REQUIRE(PKCS7_add_certificate(chain.get(), one.get()) == 1);
  REQUIRE(PKCS7_add_certificate(chain.get(), one.get()) == 1);
  CHECK(read(written()) == certificate + certificate);
}

TEST_CASE_METHOD(PemFile, "parameters, public keys and requests beside the wanted are passed over") {
  const std::string parameters =
      "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";
  CHECK(read(parameters + clean) == clean);
  CHECK_THAT(refusal(parameters), Contains("no certificate") && Contains("only EC PARAMETERS"));
}

TEST_CASE_METHOD(PemFile, "a file that is damaged says where") {
  CHECK_THAT(refusal(clean.substr(0, clean.size() - 100)),
             Contains("is truncated") && Contains("X509 CRL in line"));
  CHECK_THAT(refusal(certificate.substr(0, 300) + key), Contains("is truncated") && Contains("line 1"));
  std::string changed = certificate;
  changed[100] = '*';
  CHECK_THAT(refusal("\n" + changed), Contains("not base64") && Contains("CERTIFICATE in line 2"));
  changed = certificate;
  changed.erase(100, 4);
  CHECK_THAT(refusal(key + changed), Contains("CERTIFICATE in line 6"));
  changed = certificate;
  changed.erase(100, 1);
  CHECK_THAT(refusal(changed), Contains("not base64"));
}

TEST_CASE_METHOD(PemFile, "a file that is something else says what it is") {
  CHECK_THAT(refusal(""), Contains("is empty"));
  CHECK_THAT(refusal("cert = n1"), Contains("neither PEM") && Contains("nor DER"));
  CHECK_THAT(refusal("\x30\x82" + std::string(256, 'x')), Contains("no certificate"));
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
