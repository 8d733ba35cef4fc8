#include <stdlib.h>

#include <chrono>
#include <fstream>
#include <map>
#include <string>

#include "holdfast/client.h"
#include "tests/catch.h"
#include "tests/temporary_directory.h"

using namespace holdfast::client;
using namespace std::chrono_literals;

namespace {

constexpr const char* kNames[] = {"HOLDFAST_ENDPOINTS",     "HOLDFAST_TIMEOUT",    "HOLDFAST_TLS",
                                  "HOLDFAST_CERTS",         "HOLDFAST_CA",         "HOLDFAST_CERT",
                                  "HOLDFAST_KEY",           "HOLDFAST_CRL",        "HOLDFAST_AUTO_TLS",
                                  "HOLDFAST_PASSWORD_FILE", "HOLDFAST_TOKEN_FILE", "HOLDFAST_NO_DISCOVERY"};

/// With these variables alone.
Result<Options> read(const std::map<std::string, std::string>& variables, Options defaults = {}) {
  for (const char* name : kNames) unsetenv(name);
  for (const auto& [name, value] : variables) setenv(name.c_str(), value.c_str(), 1);
  auto options = options_from_environment(std::move(defaults));
  for (const char* name : kNames) unsetenv(name);
  return options;
}

}  // namespace

TEST_CASE("what no variable names is as in the defaults") {
  const Options defaults{.endpoints = {"a:1"}, .call_timeout = 7s, .tls = {.ca = "ca.pem", .auto_tls = true}};
  for (const std::map<std::string, std::string>& variables :
       {std::map<std::string, std::string>{}, {{"HOLDFAST_ENDPOINTS", ""}, {"HOLDFAST_CA", " "}}}) {
    const auto options = read(variables, defaults);
    REQUIRE(options);
    CHECK(options->endpoints == defaults.endpoints);
    CHECK(options->connect_timeout == 1s);
    CHECK(options->call_timeout == 7s);
    CHECK(options->tls.use == TlsOptions::Use::kDefault);
    CHECK(options->tls.ca == "ca.pem");
    CHECK(options->tls.auto_tls);
    CHECK_FALSE(read({{"HOLDFAST_NO_DISCOVERY", "true"}})->discover_members);
  }
}

TEST_CASE("every variable sets its option, whatever blanks are around it") {
  const auto options = read({{"HOLDFAST_ENDPOINTS", " n1.example:2379, [::1]:2381\n"},
                             {"HOLDFAST_TIMEOUT", " 500ms "},
                             {"HOLDFAST_TLS", "optional "},
                             {"HOLDFAST_CERTS", " my certs "},
                             {"HOLDFAST_CA", "a"},
                             {"HOLDFAST_CERT", "b"},
                             {"HOLDFAST_KEY", "c"},
                             {"HOLDFAST_CRL", "d"},
                             {"HOLDFAST_AUTO_TLS", "true"}});
  REQUIRE(options);
  CHECK(options->endpoints == std::vector<std::string>{"n1.example:2379", "[::1]:2381"});
  CHECK(options->call_timeout == 500ms);
  CHECK(options->connect_timeout == 500ms);
  CHECK(options->tls.use == TlsOptions::Use::kOptional);
  CHECK(options->tls.certs == "my certs");
  CHECK(options->tls.ca == "a");
  CHECK(options->tls.cert == "b");
  CHECK(options->tls.key == "c");
  CHECK(options->tls.crl == "d");
  CHECK(options->tls.auto_tls);
  CHECK(read({{"HOLDFAST_TLS", "off"}})->tls.use == TlsOptions::Use::kOff);
  CHECK(read({{"HOLDFAST_TLS", "required"}})->tls.use == TlsOptions::Use::kRequired);
  CHECK_FALSE(read({{"HOLDFAST_AUTO_TLS", "0"}}, {.tls = {.auto_tls = true}})->tls.auto_tls);
  CHECK(read({{"HOLDFAST_TIMEOUT", "2m"}})->call_timeout == 2min);
  CHECK(read({{"HOLDFAST_TIMEOUT", "90"}})->call_timeout == 90s);
  CHECK(read({{"HOLDFAST_TIMEOUT", "1h"}})->connect_timeout == 1s);
}

TEST_CASE("a variable that names a secret file sets the secret and the path") {
  const TemporaryDirectory directory;
  std::ofstream(directory.file("password")) << "sesame\n";
  std::ofstream(directory.file("token")) << "abc.1\n";
  const auto options = read({{"HOLDFAST_PASSWORD_FILE", directory.file("password")},
                             {"HOLDFAST_TOKEN_FILE", directory.file("token")}});
  REQUIRE(options);
  CHECK(options->credentials.password == "sesame");
  CHECK(options->credentials.password_file == directory.file("password"));
  CHECK(options->credentials.token == "abc.1");
  CHECK(options->credentials.token_file == directory.file("token"));
}

TEST_CASE("a variable that cannot be read is refused by its name") {
  const std::pair<const char*, const char*> wrong[] = {{"HOLDFAST_ENDPOINTS", "nowhere"},
                                                       {"HOLDFAST_ENDPOINTS", "a:1,,b:2"},
                                                       {"HOLDFAST_ENDPOINTS", "a:1,"},
                                                       {"HOLDFAST_TIMEOUT", "5s1m"},
                                                       {"HOLDFAST_TIMEOUT", "0s"},
                                                       {"HOLDFAST_TIMEOUT", "-1s"},
                                                       {"HOLDFAST_TIMEOUT", "0.5ms"},
                                                       {"HOLDFAST_TIMEOUT", "s"},
                                                       {"HOLDFAST_TIMEOUT", "10w"},
                                                       {"HOLDFAST_TIMEOUT", "99999999999999999999s"},
                                                       {"HOLDFAST_TLS", "on"},
                                                       {"HOLDFAST_AUTO_TLS", "perhaps"}};
  for (const auto& [name, value] : wrong) {
    CAPTURE(name, value);
    const auto refused = read({{name, value}});
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == Errc::kInvalidArgument);
    CHECK_THAT(refused.error().message, Catch::StartsWith(std::string(name) + ": "));
  }
}
