#include <algorithm>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "base/endpoint.h"
#include "base/read_file.h"
#include "base/text.h"
#include "holdfast/client.h"

namespace holdfast::client {

namespace {

// Each returns what is wrong with the text; empty: nothing.

std::string apply_endpoints(const std::string& text, Options& options) {
  options.endpoints = split_list(text);
  for (const std::string& one : options.endpoints) {
    if (const auto endpoint = parse_endpoint(PastedEndpoint(one).address); !endpoint)
      return endpoint.error().message;
  }
  return "";
}

std::string apply_client_name(const std::string& text, Options& options) {
  options.client_name = text;
  return "";
}

std::string apply_timeout(const std::string& text, Options& options) {
  const auto timeout = parse_duration_or_seconds(text);
  if (!timeout || *timeout == milliseconds(0)) {
    return "'" + abbreviated(text) + "' is not a duration greater than zero, such as 1500ms, 10s or 1m30s";
  }
  options.call_timeout = *timeout;
  options.connect_timeout = std::min(options.connect_timeout, options.call_timeout);
  return "";
}

std::string apply_tls(const std::string& text, Options& options) {
  constexpr std::pair<std::string_view, TlsOptions::Use> kUses[] = {{"off", TlsOptions::Use::kOff},
                                                                    {"optional", TlsOptions::Use::kOptional},
                                                                    {"required", TlsOptions::Use::kRequired}};
  for (const auto& [name, use] : kUses) {
    if (text != name) continue;
    options.tls.use = use;
    return "";
  }
  return "'" + abbreviated(text) + "' is not off, optional or required";
}

std::string read_switch(const std::string& text, bool& is_on) {
  const auto is_one_of = [&text](std::initializer_list<std::string_view> words) {
    return std::find(words.begin(), words.end(), text) != words.end();
  };
  is_on = is_one_of({"true", "1", "yes", "on"});
  if (!is_on && !is_one_of({"false", "0", "no", "off"}))
    return "'" + abbreviated(text) + "' is not true or false";
  return "";
}

std::string apply_auto_tls(const std::string& text, Options& options) {
  return read_switch(text, options.tls.auto_tls);
}

std::string apply_no_discovery(const std::string& text, Options& options) {
  bool is_on = false;
  std::string problem = read_switch(text, is_on);
  options.discover_members = !is_on;
  return problem;
}

template <std::string TlsOptions::*kFile>
std::string apply_file(const std::string& text, Options& options) {
  options.tls.*kFile = text;
  return "";
}

std::string apply_user(const std::string& text, Options& options) {
  options.credentials.user = text;
  return "";
}

template <std::string Credentials::*kSecret, std::string Credentials::*kPath>
std::string apply_secret_file(const std::string& path, Options& options) {
  const auto secret = read_secret_file(path);
  if (!secret) return secret.error().message;
  options.credentials.*kSecret = *secret;
  options.credentials.*kPath = path_for_rereading(path);
  return "";
}

constexpr struct {
  const char* name;
  std::string (*apply)(const std::string& text, Options& options);
} kVariables[] = {
    {"HOLDFAST_ENDPOINTS", apply_endpoints},
    {"HOLDFAST_TIMEOUT", apply_timeout},
    {"HOLDFAST_NO_DISCOVERY", apply_no_discovery},
    {"HOLDFAST_TLS", apply_tls},
    {"HOLDFAST_CERTS", apply_file<&TlsOptions::certs>},
    {"HOLDFAST_CA", apply_file<&TlsOptions::ca>},
    {"HOLDFAST_CERT", apply_file<&TlsOptions::cert>},
    {"HOLDFAST_KEY", apply_file<&TlsOptions::key>},
    {"HOLDFAST_CRL", apply_file<&TlsOptions::crl>},
    {"HOLDFAST_AUTO_TLS", apply_auto_tls},
    {"HOLDFAST_CLIENT_NAME", apply_client_name},
    {"HOLDFAST_USER", apply_user},
    {"HOLDFAST_PASSWORD_FILE", apply_secret_file<&Credentials::password, &Credentials::password_file>},
    {"HOLDFAST_TOKEN_FILE", apply_secret_file<&Credentials::token, &Credentials::token_file>},
};

}  // namespace

Result<Options> options_from_environment(Options defaults) {
  Options options = std::move(defaults);
  for (const auto& [name, apply] : kVariables) {
    const char* const value = std::getenv(name);
    const std::string text(value == nullptr ? "" : trimmed(value));
    if (text.empty()) continue;
    if (const std::string wrong = apply(text, options); !wrong.empty()) {
      return tl::unexpected(Error{Errc::kInvalidArgument, std::string(name) + ": " + wrong});
    }
  }
  return options;
}

}  // namespace holdfast::client
