#include "client/cpp/link/encryption.h"

#include <openssl/ssl.h>

#include <functional>

#include "tests/catch.h"
#include "tests/client/certificates.h"
#include "tests/client/manual_time.h"

using namespace holdfast;
using namespace std::chrono_literals;
using client::Client;
using client::TlsOptions;
using fake::Certificates;
using fake::ManualTime;
using fake::options_for;
using fake::Service;
using Callers = tls::Settings::Callers;
using Use = net::Encryption::Use;

namespace {

/// Of options that are refused.
std::string refusal(const TlsOptions& options) {
  const auto encryption = sdk::encryption_of(options);
  REQUIRE_FALSE(encryption);
  CHECK(encryption.error().code == holdfast::Errc::kInvalidArgument);
  return encryption.error().message;
}

client::Options with_tls(const Service& service, TlsOptions tls) {
  client::Options options = options_for(service);
  options.tls = std::move(tls);
  return options;
}

/// Of calls that reach nobody: each says why, and that nothing was changed.
void check_unreachable(ManualTime& time, const TlsOptions& tls, const std::string& reason) {
  client::Options options = with_tls(time.service, tls);
  options.call_timeout = 100ms;
  Client client(options);
  const auto put = client.put("/a", "1");
  REQUIRE_FALSE(put);
  CHECK(put.error().code == client::Errc::kUnavailable);
  CHECK_THAT(put.error().message, Catch::Contains(options.endpoints.front()) && Catch::Contains(reason));
  const auto health = client.health();
  REQUIRE(health);
  REQUIRE_FALSE(health->front().healthy);
  CHECK_THAT(health->front().conditions.front().reason, Catch::Contains(reason));
}

/// Passes the ALPN protocols of a ClientHello to a Recorder.
int record_offer(SSL* ssl, int* /*alert*/, void* recorder) {
  const unsigned char* list = nullptr;
  std::size_t size = 0;
  std::string offer;
  if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &list, &size) == 1)
    offer.assign(list + 2, list + size);  // without the length of the list
  (*static_cast<fake::Recorder<std::string>*>(recorder))(offer);
  return SSL_CLIENT_HELLO_SUCCESS;
}

}  // namespace

TEST_CASE("connections are encrypted if anything is given for that, unless it is turned off") {
  const Certificates made;
  const std::string certs = made.issue("web", false);
  CHECK(sdk::encryption_of({})->use == Use::kOff);
  CHECK(sdk::encryption_of({.certs = certs})->use == Use::kRequired);
  CHECK(sdk::encryption_of({.ca = certs + "/ca.pem"})->use == Use::kRequired);
  CHECK(sdk::encryption_of({.auto_tls = true})->use == Use::kRequired);
  CHECK(sdk::encryption_of({.use = TlsOptions::Use::kRequired})->use == Use::kRequired);
  CHECK(sdk::encryption_of({.use = TlsOptions::Use::kOptional, .certs = certs})->use == Use::kOptional);
  const auto off = sdk::encryption_of({.use = TlsOptions::Use::kOff, .certs = "nowhere"});
  REQUIRE(off);
  CHECK(off->use == Use::kOff);
  CHECK(off->credentials == nullptr);
}

TEST_CASE("a file that is given by itself is used instead of the directory's") {
  const Certificates made;
  const std::string web = made.issue("web", false);
  const std::string other = made.issue("other", false);
  const auto encryption =
      sdk::encryption_of({.certs = web, .cert = other + "/cert.pem", .key = other + "/key.pem"});
  REQUIRE(encryption);
  const tls::Files& files = encryption->credentials->settings().files;
  CHECK(files.certificate == other + "/cert.pem");
  CHECK(files.key == other + "/key.pem");
  CHECK(files.authorities == web + "/ca.pem");
  CHECK(files.revoked.empty());
}

TEST_CASE("wrong options name the option, the file and what is wrong") {
  const Certificates made;
  const std::string web = made.issue("web", false);
  const std::string other = made.issue("other", false);
  const std::string empty = made.file("empty");
  std::filesystem::create_directory(empty);
  const std::string text = made.file("text");
  Certificates::write(text, "not a certificate");

  using Catch::Contains;
  CHECK_THAT(refusal({.certs = made.file("nowhere")}), Contains("certs: " + made.file("nowhere")));
  CHECK_THAT(refusal({.certs = text}), Contains("certs: " + text));
  CHECK_THAT(refusal({.certs = empty}), Contains("certs: " + empty) && Contains("ca.pem"));
  CHECK_THAT(refusal({.ca = made.file("nowhere")}), Contains("ca: ") && Contains(made.file("nowhere")));
  CHECK_THAT(refusal({.ca = text}), Contains("ca: ") && Contains(text));
  CHECK_THAT(refusal({.crl = text}), Contains("crl: ") && Contains(text));
  CHECK_THAT(refusal({.cert = web + "/cert.pem"}), Contains("cert: " + web) && Contains("key"));
  CHECK_THAT(refusal({.key = web + "/key.pem"}), Contains("key: " + web) && Contains("cert"));
  CHECK_THAT(refusal({.certs = web, .key = other + "/key.pem"}), Contains(other + "/key.pem"));
  CHECK_THAT(refusal({.certs = web, .auto_tls = true}), Contains("auto-tls"));
  std::filesystem::remove(web + "/key.pem");
  CHECK_THAT(refusal({.certs = web}), Contains("cert: " + web) && Contains("key"));
}

TEST_CASE("wrong options are what every call returns") {
  Client client({.tls = {.certs = "nowhere"}});
  for (int call = 0; call < 2; ++call) {
    const auto refused = client.get("/a");
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == client::Errc::kInvalidArgument);
    CHECK_THAT(refused.error().message, Catch::Contains("nowhere"));
  }
}

TEST_CASE("a client with a certificate is served by members that require one") {
  const Certificates made;
  ManualTime time(2, made.for_members(Callers::kMustBeCertified));
  Service& service = time.service;
  Client& client = time.connect(with_tls(service, {.certs = made.issue("web", false)}));
  REQUIRE(client.put("/a", "1"));
  service.break_connections();
  CHECK(client.get("/a")->entries.at(0).value == "1");
}

TEST_CASE("a client declares itself a holder in its handshakes only while it holds a lock") {
  const Certificates made;
  const net::Encryption encryption = made.for_members(Callers::kMustBeCertified);
  fake::Recorder<std::string> offers;
  SSL_CTX_set_client_hello_cb(&encryption.credentials->context({}), record_offer, &offers);
  ManualTime time(1, encryption);
  Client& client = time.connect(with_tls(time.service, {.certs = made.issue("web", false)}));
  const auto next_offer = [&] {
    time.service.break_connections();
    time.clock.advance(1s);
    REQUIRE(client.put("/a", "1"));
    return offers.take();
  };
  CHECK(next_offer().empty());
  client::Lock lock = client.lock("a", {.ttl = 1min}).value();
  CHECK(next_offer() == "\x08http/1.1\x0fholdfast-holder");
  REQUIRE(lock.release());
  const std::size_t handshakes = offers.times().size();
  CHECK(next_offer().empty());
  CHECK(offers.times().size() > handshakes);
}

TEST_CASE("a health check presents the client's certificate to every member") {
  const Certificates made;
  ManualTime time(2, made.for_members(Callers::kMustBeCertified));
  Client& client = time.connect(with_tls(time.service, {.certs = made.issue("web", false)}));
  const auto health = client.health({.alive = true});
  REQUIRE(health);
  CHECK(health->at(0).healthy);
  CHECK(health->at(1).healthy);
}

TEST_CASE("a member's refusal is told by every call, also by a write that could not be repeated") {
  const Certificates made;
  const Certificates others;
  ManualTime time(1, made.for_members(Callers::kMustBeCertified));
  const std::string ca = made.issue("web", false) + "/ca.pem";
  check_unreachable(time, {.ca = ca}, "requires a certificate");
  const std::string stranger = others.issue("web", false);
  check_unreachable(time, {.certs = stranger}, "not signed by a trusted CA");
  check_unreachable(time, {.certs = stranger, .ca = ca}, "rejected the certificate");
  check_unreachable(time, {}, "TLS");
  CHECK(time.service.calls("config.put") == 0);
}

TEST_CASE("members without TLS are reached in plaintext only if TLS is optional") {
  const Certificates made;
  ManualTime time;
  const std::string certs = made.issue("web", false);
  check_unreachable(time, {.certs = certs}, "TLS");
  CHECK(Client(with_tls(time.service, {.use = TlsOptions::Use::kOptional, .certs = certs})).put("/a", "1"));
}
