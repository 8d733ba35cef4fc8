#include "client/cpp/link/encryption.h"

#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "tls/pem_file.h"

namespace holdfast::sdk {

namespace {

using client::TlsOptions;
using net::Encryption;

/// Nullopt: TLS is off, whatever else is given.
std::optional<Encryption::Use> use_of(const TlsOptions& options) {
  const bool is_configured = options.auto_tls || !options.certs.empty() || !options.ca.empty() ||
                             !options.cert.empty() || !options.key.empty() || !options.crl.empty();
  switch (options.use) {
    case TlsOptions::Use::kOptional:
      return Encryption::Use::kOptional;
    case TlsOptions::Use::kRequired:
      return Encryption::Use::kRequired;
    case TlsOptions::Use::kDefault:
      if (is_configured) return Encryption::Use::kRequired;
      break;
    case TlsOptions::Use::kOff:
      break;
  }
  return std::nullopt;
}

/// What `holdfast cert` has left in the directory.
Result<tls::Files> files_in_directory(const std::string& directory) {
  const tls::Files files = tls::files_in(directory, "");
  if (files != tls::Files{}) return files;
  std::error_code error;
  const std::filesystem::directory_iterator content(directory, error);
  return fail(Errc::kInvalidArgument,
              "certs: " + directory +
                  (error ? " cannot be read: " + error.message()
                         : std::string(" contains none of ca.pem, cert.pem, key.pem and crl.pem")) +
                  "; create a certificate directory with `holdfast cert client NAME`");
}

Result<tls::Files> files_of(const TlsOptions& options) {
  tls::Files files;
  if (!options.certs.empty()) {
    auto found = files_in_directory(options.certs);
    if (!found) return found;
    files = *std::move(found);
  }
  const struct {
    const char* name;
    const std::string& given;
    std::string& used;
  } all[] = {{"ca", options.ca, files.authorities},
             {"cert", options.cert, files.certificate},
             {"key", options.key, files.key},
             {"crl", options.crl, files.revoked}};
  for (const auto& [name, given, used] : all) {
    if (given.empty()) continue;
    // Credentials would name the file, but not what it was given for.
    if (const auto text = tls::read_pem_file(given); !text) {
      return fail(Errc::kInvalidArgument, std::string(name) + ": " + text.error().message);
    }
    used = given;
  }
  if (files.certificate.empty() == files.key.empty()) return files;
  return files.key.empty()
             ? fail(Errc::kInvalidArgument, "cert: " + files.certificate + " requires its private key (key)")
             : fail(Errc::kInvalidArgument, "key: " + files.key + " requires its certificate (cert)");
}

}  // namespace

Result<Encryption> encryption_of(const TlsOptions& options) {
  const auto use = use_of(options);
  if (!use) return Encryption();
  auto files = files_of(options);
  if (!files) return fail(files.error());
  if (options.auto_tls && *files != tls::Files{}) {
    return fail(Errc::kInvalidArgument,
                "auto-tls does not verify certificates, so it cannot be combined with certs, ca, cert, key "
                "or crl; use one or the other");
  }
  auto credentials =
      tls::Credentials::load({.files = *std::move(files), .verifies_servers = !options.auto_tls});
  if (!credentials) return fail(credentials.error());
  return Encryption(*use, *std::move(credentials));
}

}  // namespace holdfast::sdk
