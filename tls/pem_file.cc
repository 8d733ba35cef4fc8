#include "tls/pem_file.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pkcs12.h>
#include <openssl/pkcs7.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "base/read_file.h"
#include "base/text.h"
#include "tls/pem.h"

namespace holdfast::tls {

namespace {

constexpr std::string_view kBegin = "-----BEGIN ";
constexpr std::string_view kEnd = "-----END ";
constexpr std::string_view kDashes = "-----";

/// As editors count them: CR, LF, or both at once.
std::size_t line_ends(std::string_view text) {
  const auto count = [text](char c) { return std::count(text.begin(), text.end(), c); };
  return static_cast<std::size_t>(std::max(count('\n'), count('\r')));
}

bool is_base64(char c) {
  return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '+' || c == '/' ||
         c == '=';
}

/// What may surround the lines of a block: blanks, quote marks, and what is not ASCII, as blanks from web
/// pages.
bool is_decoration(char c) {
  return static_cast<unsigned char>(c) >= 0x80 ||
         std::string_view(" \t\r\n\v\f\"'`>,").find(c) != std::string_view::npos;
}

/// Returns: false if there is something in it that is neither base64 nor decoration.
bool take_base64(std::string_view body, std::string& digits) {
  for (std::size_t index = 0; index < body.size(); ++index) {
    const char c = body[index];
    if (c == '\\') {
      const char next = index + 1 < body.size() ? body[index + 1] : '\0';
      if (next == 'n' || next == 'r' || next == 't') ++index;  // an escaped line end; "\/" is a slash
    } else if (is_base64(c)) {
      digits += c;
    } else if (!is_decoration(c)) {
      return false;
    }
  }
  return true;
}

/// Returns: "" if it cannot be decoded.
std::string decode(std::string_view body) {
  std::string digits;
  if (!take_base64(body, digits) || digits.empty() || digits.size() % 4 != 0) return "";
  const std::size_t padding = digits.size() - std::min(digits.find('='), digits.size());
  if (padding > 2) return "";
  std::string bytes(digits.size() / 4 * 3, '\0');
  const int size =
      EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                      reinterpret_cast<const unsigned char*>(digits.data()), static_cast<int>(digits.size()));
  if (size < 0) return "";
  bytes.resize(bytes.size() - padding);
  return bytes;
}

}  // namespace

Result<std::vector<PemBlock>> find_pem_blocks(std::string text) {
  // PEM is ASCII: without its zero bytes, UTF-16 is the same text.
  text.erase(std::remove(text.begin(), text.end(), '\0'), text.end());
  const std::string_view whole = text;
  std::vector<PemBlock> blocks;
  std::size_t line = 1;
  std::size_t counted = 0;
  for (std::size_t at = whole.find(kBegin); at != std::string_view::npos; at = whole.find(kBegin, at)) {
    PemBlock block;
    line += line_ends(whole.substr(counted, at - counted));
    counted = at;
    block.line = line;
    const std::size_t label = at + kBegin.size();
    const std::size_t label_end = std::min(whole.find(kDashes, label), whole.size());
    block.label = whole.substr(label, label_end - label);
    const std::string name = abbreviated(block.label) + " in line " + std::to_string(block.line);
    const std::size_t body = std::min(label_end + kDashes.size(), whole.size());
    const std::size_t body_end = whole.find(kDashes, body);
    if (body_end == std::string_view::npos || whole.substr(body_end, kEnd.size()) != kEnd) {
      return fail(Errc::kInvalidArgument,
                  "is truncated: no -----END line follows the " + name + "; copy the whole file");
    }
    const std::string_view content = whole.substr(body, body_end - body);
    if (content.find("Proc-Type:") != std::string_view::npos || block.label == "ENCRYPTED PRIVATE KEY") {
      return fail(
          Errc::kInvalidArgument,
          "contains a private key with a passphrase; remove the passphrase: openssl pkey -in FILE -out NEW");
    }
    block.bytes = decode(content);
    if (block.bytes.empty()) {
      return fail(Errc::kInvalidArgument, "is damaged: the " + name + " is not base64; copy the file again");
    }
    blocks.push_back(std::move(block));
    at = body_end + kEnd.size();
  }
  return blocks;
}

namespace {

// The certificates of every public authority take a quarter of it.
constexpr std::size_t kMaxBytes = std::size_t{1} << 20;

std::unexpected<Error> unreadable(int error) {
  if (error == ENOENT) return fail(Errc::kInvalidArgument, "does not exist");
  if (error == EISDIR) return fail(Errc::kInvalidArgument, "is a directory, not a file");
  const std::string reason = std::strerror(error);
  const bool is_forbidden = error == EACCES || error == EPERM;
  return fail(
      Errc::kInvalidArgument,
      "cannot be read: " + reason + (is_forbidden ? "; give the user of this process read permission" : ""));
}

/// Errors, as of all these: the end of a sentence about the file.
Result<std::string> read_bytes(const std::string& path) {
  auto bytes = read_file(path, kMaxBytes);
  if (bytes) return *std::move(bytes);
  if (bytes.error() != EFBIG) return unreadable(bytes.error());
  return fail(Errc::kInvalidArgument,
              "is larger than 1 MiB; use a file that contains only certificates or keys");
}

/// It begins with a sequence, whose length fills the file or takes several bytes; text has neither.
bool is_der(const std::string& bytes) {
  constexpr std::size_t kHeader = 2;
  const std::size_t length = bytes.size() > kHeader ? static_cast<unsigned char>(bytes[1]) : 0;
  return bytes[0] == 0x30 && (length > 0x80 || kHeader + length == bytes.size());
}

/// Reads an object at the front, and goes past it.
template <typename Owner, auto kRead>
Owner take(std::string_view& der) {
  const auto* at = reinterpret_cast<const unsigned char*>(der.data());
  const auto* const begin = at;
  Owner object(kRead(nullptr, &at, static_cast<long>(der.size())));
  ERR_clear_error();
  if (object) der.remove_prefix(static_cast<std::size_t>(at - begin));
  return object;
}

std::unexpected<Error> not_taken(std::string_view der) {
  using Bundle = std::unique_ptr<PKCS12, Free<PKCS12_free>>;
  using Encrypted = std::unique_ptr<X509_SIG, Free<X509_SIG_free>>;
  if (take<Bundle, d2i_PKCS12>(der)) {
    return fail(Errc::kInvalidArgument,
                "is a PKCS#12 file; convert it to PEM: openssl pkcs12 -in FILE -nodes -out NEW");
  }
  if (take<Encrypted, d2i_X509_SIG>(der)) {
    return fail(
        Errc::kInvalidArgument,
        "contains a private key with a passphrase; remove the passphrase: openssl pkey -in FILE -out NEW");
  }
  return fail(Errc::kInvalidArgument, "has no certificate, private key or revocation list that can be read");
}

/// The certificates of a PKCS#7 file, as which Windows exports chains.
std::string chain_to_pem(const PKCS7& chain) {
  std::string text;
  const bool has_any = OBJ_obj2nid(chain.type) == NID_pkcs7_signed && chain.d.sign != nullptr;
  const STACK_OF(X509)* const certificates = has_any ? chain.d.sign->cert : nullptr;
  for (int index = 0; index < sk_X509_num(certificates); ++index) {
    text += to_pem(*sk_X509_value(certificates, index));
  }
  return text;
}

/// The objects, one after the other, as PEM.
Result<std::string> der_to_pem(std::string_view der) {
  using Chain = std::unique_ptr<PKCS7, Free<PKCS7_free>>;
  std::string text;
  while (!der.empty() && der.find_first_not_of("\r\n") != std::string_view::npos) {
    if (const auto certificate = take<Certificate, d2i_X509>(der)) {
      text += to_pem(*certificate);
    } else if (const auto list = take<RevocationList, d2i_X509_CRL>(der)) {
      text += to_pem(*list);
    } else if (const auto chain = take<Chain, d2i_PKCS7>(der)) {
      text += chain_to_pem(*chain);
    } else if (const auto key = take<Key, d2i_AutoPrivateKey>(der)) {
      text += to_pem(*key);
    } else {
      return not_taken(der);
    }
  }
  return text;
}

/// Keys' parameters, public keys and requests stand beside what is wanted.
bool is_passed_over(const std::string& label) {
  return label.find("PARAMETERS") != std::string::npos || label.find("PUBLIC KEY") != std::string::npos ||
         label.find("REQUEST") != std::string::npos;
}

Result<std::string> blocks_to_pem(const std::vector<PemBlock>& blocks) {
  std::string text;
  for (const PemBlock& block : blocks) {
    if (is_passed_over(block.label)) continue;
    std::string_view der = block.bytes;
    if (block.label == "TRUSTED CERTIFICATE") {  // OpenSSL's own remarks follow the certificate
      const auto certificate = take<Certificate, d2i_X509>(der);
      if (certificate) der = std::string_view(block.bytes).substr(0, block.bytes.size() - der.size());
    }
    const auto one = der_to_pem(der);
    if (!one) {
      return fail(Errc::kInvalidArgument, one.error().message + ": see the " + abbreviated(block.label) +
                                              " in line " + std::to_string(block.line));
    }
    text += *one;
  }
  return text;
}

Result<std::string> read(const std::string& path) {
  const auto bytes = read_bytes(path);
  if (!bytes) return fail(bytes.error());
  if (bytes->empty()) return fail(Errc::kInvalidArgument, "is empty");
  if (is_der(*bytes)) {
    auto text = der_to_pem(*bytes);
    if (text && text->empty()) return fail(Errc::kInvalidArgument, "is a PKCS#7 file without certificates");
    return text;
  }
  const auto blocks = find_pem_blocks(*bytes);
  if (!blocks) return fail(blocks.error());
  auto text = blocks_to_pem(*blocks);
  if (!text || !text->empty()) return text;
  if (!blocks->empty()) {
    return fail(Errc::kInvalidArgument, "has no certificate, private key or revocation list, only " +
                                            abbreviated(blocks->front().label));
  }
  return fail(Errc::kInvalidArgument, "is neither PEM (it has no -----BEGIN line) nor DER; export it as PEM");
}

}  // namespace

Result<std::string> read_pem_file(const std::string& path) {
  auto text = read(path);
  if (!text) return fail(Errc::kInvalidArgument, "\"" + path + "\" " + text.error().message);
  return text;
}

}  // namespace holdfast::tls
