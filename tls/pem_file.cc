#include "tls/pem_file.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs7.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "base/read_file.h"
#include "base/unicode.h"
#include "tls/pem.h"

namespace holdfast::tls {

// The error messages of these functions are phrases that follow the file's name.
namespace {

// The certificates of all public CAs fill a quarter of this limit.
constexpr std::size_t kMaxBytes = std::size_t{1} << 20;
constexpr std::string_view kBegin = "-----BEGIN ";

std::unexpected<Error> unusable_file(std::string reason) {
  ERR_clear_error();
  return fail(Errc::kInvalidArgument, std::move(reason));
}

std::unexpected<Error> unreadable(int error) {
  if (error == ENOENT) return unusable_file("does not exist");
  if (error == EISDIR) return unusable_file("is a directory, not a file");
  if (error == EFBIG)
    return unusable_file("is larger than 1 MiB; use a file that contains only certificates or keys");
  const bool is_forbidden = error == EACCES || error == EPERM;
  return unusable_file("cannot be read: " + std::string(std::strerror(error)) +
                       (is_forbidden ? "; give the user of this process read permission" : ""));
}

/// The outputs of PEM_read_bio().
struct Block {
  Block() = default;
  Block(const Block&) = delete;
  Block& operator=(const Block&) = delete;
  ~Block() {
    OPENSSL_free(label);
    OPENSSL_free(headers);
    OPENSSL_free(der);
  }

  template <typename Owner>
  Owner decode(auto* decoder) const {
    const unsigned char* start = der;
    return Owner(decoder(nullptr, &start, size));
  }

  char* label = nullptr;
  char* headers = nullptr;
  unsigned char* der = nullptr;
  long size = 0;
};

/// Windows exports a chain of certificates as PKCS#7.
std::string chain_to_pem(const PKCS7& chain) {
  std::string text;
  const bool has_any = OBJ_obj2nid(chain.type) == NID_pkcs7_signed && chain.d.sign != nullptr;
  const STACK_OF(X509)* const certificates = has_any ? chain.d.sign->cert : nullptr;
  for (int index = 0; index < sk_X509_num(certificates); ++index) {
    text += to_pem(*sk_X509_value(certificates, index));
  }
  return text;
}

/// Requires: `text` starts with its only BEGIN line, which is line `line` of the file.
Result<std::string> read_block(std::string text, std::ptrdiff_t line) {
  using Chain = std::unique_ptr<PKCS7, Free<PKCS7_free>>;
  if (text.starts_with("-----BEGIN ENCRYPTED") || text.contains("Proc-Type:")) {
    return unusable_file(
        "contains a private key with a passphrase; remove the passphrase: openssl pkey -in FILE -out NEW");
  }
  // OpenSSL would treat the lines before an empty line as headers.
  text.erase(std::ranges::unique(text, [](char a, char b) { return a == '\n' && b == '\n'; }).begin(),
             text.end());
  const std::string place = "PEM block in line " + std::to_string(line);
  const Buffer input(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  Block block;
  if (PEM_read_bio(input.get(), &block.label, &block.headers, &block.der, &block.size) != 1) {
    return unusable_file("has a truncated or reformatted " + place +
                         "; copy the complete block, with its newlines and without indentation or quotes");
  }
  const std::string_view label = block.label;
  if (label.contains("PARAMETERS") || label.contains("PUBLIC KEY") || label.contains("REQUEST")) return "";
  if (label.ends_with(PEM_STRING_X509)) {
    if (const auto certificate = block.decode<Certificate>(d2i_X509)) return to_pem(*certificate);
  } else if (label == PEM_STRING_X509_CRL) {
    if (const auto list = block.decode<RevocationList>(d2i_X509_CRL)) return to_pem(*list);
  } else if (label.ends_with(PEM_STRING_PKCS8INF)) {
    if (const auto key = block.decode<Key>(d2i_AutoPrivateKey)) return to_pem(*key);
  } else if (label == PEM_STRING_PKCS7) {
    if (const auto chain = block.decode<Chain>(d2i_PKCS7)) return chain_to_pem(*chain);
  }
  return unusable_file("has a " + place +
                       " that is not a valid certificate, private key or revocation list; copy or export the "
                       "file again");
}

/// OpenSSL gets one block at a time, because it would silently skip a block with a malformed BEGIN line.
Result<std::string> read_blocks(std::string_view text) {
  if (text.empty()) return unusable_file("is empty");
  if (!text.contains(kBegin)) return unusable_file("is not in PEM format, because it has no -----BEGIN line");
  std::string objects;
  std::ptrdiff_t line = 1;
  for (std::size_t begin = text.find(kBegin); begin != std::string_view::npos;) {
    line += std::ranges::count(text.substr(0, begin), '\n');
    text.remove_prefix(begin);
    begin = text.find(kBegin, 1);
    const auto block = read_block(std::string(text.substr(0, begin)), line);
    if (!block) return block;
    objects += *block;
  }
  if (objects.empty())
    return unusable_file(
        "has no certificate, private key or revocation list; a request or a public key is not enough");
  ERR_clear_error();
  return objects;
}

Result<std::string> read_objects(const std::string& path) {
  auto bytes = read_file(path, kMaxBytes);
  if (!bytes) return unreadable(bytes.error());
  // Text between blocks is ignored, so an appended file in another encoding would be lost without this check.
  // Some C programs end the text with a null byte.
  if (bytes->find('\0') < bytes->find_last_not_of('\0')) {
    return unusable_file(
        "is not in PEM format, because it contains UTF-16 or binary data; save text as UTF-8, convert DER "
        "with "
        "openssl x509 (or pkey, or crl) -in FILE -out NEW, and PKCS#12 with openssl pkcs12 -in FILE -nodes "
        "-out NEW");
  }
  return decode_text_file(*std::move(bytes)).and_then(read_blocks);
}

}  // namespace

Result<std::string> read_pem_file(const std::string& path) {
  auto text = read_objects(path);
  if (!text) return fail(Errc::kInvalidArgument, "\"" + path + "\" " + text.error().message);
  return text;
}

}  // namespace holdfast::tls
