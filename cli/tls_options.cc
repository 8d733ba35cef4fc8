#include "cli/tls_options.h"

#include <algorithm>
#include <filesystem>
#include <iterator>

#include "base/text.h"

namespace holdfast::cli {

namespace {

using Use = client::TlsOptions::Use;

constexpr std::pair<const char*, Use> kUses[] = {
    {"off", Use::kOff}, {"optional", Use::kOptional}, {"required", Use::kRequired}, {"", Use::kDefault}};

void add_use(CLI::App& app, Use& use) {
  app.add_option_function<std::string>(
         "--tls",
         [&use](const std::string& text) {
           const auto* const found = std::find_if(std::begin(kUses), std::end(kUses),
                                                  [&text](const auto& known) { return known.first == text; });
           if (found == std::end(kUses)) {
             throw CLI::ValidationError("--tls",
                                        "'" + abbreviated(text) + "' is not off, optional or required");
           }
           use = found->second;
         },
         "Whether to use TLS. With optional, members without TLS are reached in plaintext (default: required "
         "if any TLS option is set, otherwise off)")
      ->envname("HOLDFAST_TLS")
      ->type_name("off|optional|required");
}

}  // namespace

void add_tls_options(CLI::App& app, client::TlsOptions& tls) {
  const auto add_file = [&app](const char* name, std::string& target, const char* variable,
                               const char* description) {
    return app.add_option(name, target, description)->envname(variable)->type_name("FILE");
  };
  add_file("--certs", tls.certs, "HOLDFAST_CERTS",
           "Directory with ca.pem, cert.pem, key.pem and crl.pem, as created by holdfast cert")
      ->type_name("DIR");
  add_use(app, tls.use);
  add_file("--ca", tls.ca, "HOLDFAST_CA",
           "CA certificates for verifying members (default: the system's CAs)");
  add_file("--cert", tls.cert, "HOLDFAST_CERT", "Client certificate, for members that require mTLS");
  add_file("--key", tls.key, "HOLDFAST_KEY", "Private key of the client certificate");
  add_file("--crl", tls.crl, "HOLDFAST_CRL", "Certificate revocation list");
  app.add_flag("--auto-tls", tls.auto_tls,
               "Use TLS without verifying certificates, for members that run with --auto-tls")
      ->envname("HOLDFAST_AUTO_TLS");
}

std::vector<std::pair<std::string, std::string>> tls_variables(const client::TlsOptions& tls) {
  const auto absolute = [](const std::string& path) {
    return path.empty() ? path : std::filesystem::absolute(path).string();
  };
  const auto* const use = std::find_if(std::begin(kUses), std::end(kUses),
                                       [&tls](const auto& known) { return known.second == tls.use; });
  return {{"HOLDFAST_TLS", use->first},
          {"HOLDFAST_CERTS", absolute(tls.certs)},
          {"HOLDFAST_CA", absolute(tls.ca)},
          {"HOLDFAST_CERT", absolute(tls.cert)},
          {"HOLDFAST_KEY", absolute(tls.key)},
          {"HOLDFAST_CRL", absolute(tls.crl)},
          {"HOLDFAST_AUTO_TLS", tls.auto_tls ? "true" : ""}};
}

}  // namespace holdfast::cli
