#include "tls/certificates.h"

#include <openssl/pem.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>

#include "tests/catch.h"

namespace holdfast::tls {
namespace {

using Catch::Contains;

constexpr std::int64_t kNow = 1'800'000'000;
constexpr std::int64_t kDay = 86'400;
constexpr Validity kYear{kNow - kDay, kNow + 365 * kDay};

const Subject kMember{"n1", {"n1.example.com", "*.example.org", "10.0.0.7", "::1"}, true};
const Subject kClient{"me"};

template <typename T>
T value(Result<T> result) {
  if (!result) FAIL(result.error().message);
  return *std::move(result);
}

template <typename T>
std::string message(const Result<T>& result) {
  REQUIRE_FALSE(result);
  CHECK(result.error().code == Errc::kInvalidArgument);
  return result.error().message;
}

std::shared_ptr<BIO> reader(const std::string& text) {
  return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free};
}

std::shared_ptr<X509> parsed(const std::string& text) {
  std::shared_ptr<X509> certificate(PEM_read_bio_X509(reader(text).get(), nullptr, nullptr, nullptr),
                                    X509_free);
  REQUIRE(certificate);
  return certificate;
}

struct Check {
  std::string list;  ///< of revoked certificates; empty: none is asked for
  int purpose = X509_PURPOSE_SSL_CLIENT;
  std::int64_t time = kNow;
};

/// What OpenSSL says of the certificate to one who trusts the authority: X509_V_OK or X509_V_ERR_*.
int verdict(const std::string& authority, const std::string& certificate, const Check& check = {}) {
  const std::shared_ptr<X509_STORE> trusted(X509_STORE_new(), X509_STORE_free);
  X509_STORE_add_cert(trusted.get(), parsed(authority).get());
  unsigned long flags = X509_V_FLAG_X509_STRICT;
  if (!check.list.empty()) {
    const std::shared_ptr<X509_CRL> list(
        PEM_read_bio_X509_CRL(reader(check.list).get(), nullptr, nullptr, nullptr), X509_CRL_free);
    REQUIRE(list);
    X509_STORE_add_crl(trusted.get(), list.get());
    flags |= X509_V_FLAG_CRL_CHECK;
  }
  const std::shared_ptr<X509> asked = parsed(certificate);
  const std::shared_ptr<X509_STORE_CTX> context(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  REQUIRE(X509_STORE_CTX_init(context.get(), trusted.get(), asked.get(), nullptr) == 1);
  X509_STORE_CTX_set_purpose(context.get(), check.purpose);
  X509_STORE_CTX_set_flags(context.get(), flags);
  X509_STORE_CTX_set_time(context.get(), 0, check.time);
  X509_verify_cert(context.get());
  return X509_STORE_CTX_get_error(context.get());
}

TEST_CASE("a certificate verifies with its authority and no other") {
  const Identity authority = value(make_authority("Holdfast clients", kYear));
  const Identity other = value(make_authority("Holdfast clients", kYear));
  const Identity member = value(make_certificate(authority, kMember, kYear));
  CHECK(verdict(authority.certificate, member.certificate) == X509_V_OK);
  CHECK(verdict(other.certificate, member.certificate) != X509_V_OK);
  CHECK(verdict(authority.certificate, value(make_self_signed(kMember, kYear)).certificate) != X509_V_OK);
}

TEST_CASE("a client's certificate does not serve, a member's serves and calls") {
  const Identity authority = value(make_authority("authority", kYear));
  const std::string member = value(make_certificate(authority, kMember, kYear)).certificate;
  const std::string client = value(make_certificate(authority, kClient, kYear)).certificate;
  const Check serving{"", X509_PURPOSE_SSL_SERVER};
  CHECK(verdict(authority.certificate, member, serving) == X509_V_OK);
  CHECK(verdict(authority.certificate, client) == X509_V_OK);
  CHECK(verdict(authority.certificate, client, serving) == X509_V_ERR_INVALID_PURPOSE);
}

TEST_CASE("a certificate signs no others") {
  const Identity authority = value(make_authority("authority", kYear));
  const Identity member = value(make_certificate(authority, kMember, kYear));
  CHECK_THAT(message(make_certificate(member, kClient, kYear)), Contains("is not allowed to sign"));
}

TEST_CASE("a certificate is valid from its beginning to its end") {
  const Identity authority = value(make_authority("authority", {0, 253'402'300'799}));
  const std::string client = value(make_certificate(authority, kClient, kYear)).certificate;
  CHECK(verdict(authority.certificate, client, {"", 0, kYear.begins - 1}) == X509_V_ERR_CERT_NOT_YET_VALID);
  CHECK(verdict(authority.certificate, client, {"", 0, kYear.begins + 1}) == X509_V_OK);
  CHECK(verdict(authority.certificate, client, {"", 0, kYear.ends - 1}) == X509_V_OK);
  CHECK(verdict(authority.certificate, client, {"", 0, kYear.ends + 1}) == X509_V_ERR_CERT_HAS_EXPIRED);
}

TEST_CASE("a certificate is for its hosts alone") {
  const auto certificate = parsed(value(make_self_signed(kMember, kYear)).certificate);
  const auto is_for = [&](const char* name) {
    return X509_check_host(certificate.get(), name, 0, 0, nullptr) == 1;
  };
  const auto is_for_address = [&](const char* text) {
    return X509_check_ip_asc(certificate.get(), text, 0) == 1;
  };
  CHECK(is_for("n1.example.com"));
  CHECK(is_for("n2.example.org"));
  CHECK_FALSE(is_for("n2.example.com"));
  CHECK_FALSE(is_for("n1"));  // its name, but not one of its hosts
  CHECK(is_for_address("10.0.0.7"));
  CHECK(is_for_address("0:0:0:0:0:0:0:1"));
  CHECK_FALSE(is_for_address("10.0.0.8"));
}

TEST_CASE("hosts are names and addresses") {
  for (const char* const host :
       {"n1", "n1.example.com", "app_n1_1", "*.example.com", "10.0.0.7", "fe80::1", "3com.com"}) {
    INFO(host);
    CHECK(is_host(host));
  }
  const std::string long_label(64, 'a');
  for (const std::string host : {"", ".", "n1.", "n1:2379", "[::1]", "10.0.0.256", "-n1", "n1 n2", "a,DNS:b",
                                 "*", "*.internal", "a.*.b",
                                 "m\xC3\xBC"
                                 "ller"}) {
    INFO(host);
    CHECK_FALSE(is_host(host));
    CHECK_THAT(message(make_self_signed({"n1", {host}, true}, kYear)), Contains('"' + host + '"'));
  }
  CHECK_FALSE(is_host(long_label));
}

TEST_CASE("what a certificate says can be read") {
  const Identity authority = value(make_authority("M\xC3\xBCller's", kYear));
  const std::string text = value(make_certificate(authority, kMember, kYear)).certificate +
                           value(make_certificate(authority, kClient, kYear)).certificate +
                           authority.certificate;
  const std::vector<Facts> facts = value(read_certificates("before\n" + text));
  REQUIRE(facts.size() == 3);
  CHECK(facts[0].name == "n1");
  CHECK(facts[0].hosts == kMember.hosts);
  CHECK(facts[0].issuer == "M\xC3\xBCller's");
  CHECK(facts[0].validity.begins == kYear.begins);
  CHECK(facts[0].validity.ends == kYear.ends);
  CHECK(facts[0].serves);
  CHECK_FALSE(facts[0].is_authority);
  CHECK(facts[1].name == "me");
  CHECK(facts[1].hosts.empty());
  CHECK_FALSE(facts[1].serves);
  CHECK(facts[2].is_authority);
  CHECK_FALSE(facts[2].serves);
  CHECK_THAT(message(read_certificates("")), Contains("no certificate"));
  CHECK_THAT(message(read_certificates(authority.key)), Contains("no certificate"));
  std::string damaged = text;
  damaged.replace(damaged.rfind("MII"), 3, "AAA");
  CHECK_THAT(message(read_certificates(damaged)), Contains("certificate 3 cannot be read"));
}

TEST_CASE("a revocation list refuses what is on it") {
  const Identity authority = value(make_authority("authority", kYear));
  const std::string first = value(make_certificate(authority, kClient, kYear)).certificate;
  const std::string second = value(make_certificate(authority, kClient, kYear)).certificate;
  const std::string empty = value(revoke(authority, "", {}, kYear));
  CHECK(verdict(authority.certificate, first, {empty}) == X509_V_OK);

  const std::string one = value(revoke(authority, empty, {first}, kYear));
  CHECK(verdict(authority.certificate, first, {one}) == X509_V_ERR_CERT_REVOKED);
  CHECK(verdict(authority.certificate, second, {one}) == X509_V_OK);
  CHECK(value(is_revoked(one, first)));
  CHECK_FALSE(value(is_revoked(one, second)));

  const std::string both = value(revoke(authority, one, {first, second}, kYear));
  CHECK(verdict(authority.certificate, first, {both}) == X509_V_ERR_CERT_REVOKED);
  CHECK(verdict(authority.certificate, second, {both}) == X509_V_ERR_CERT_REVOKED);
}

TEST_CASE("an authority revokes only its own certificates") {
  const Identity authority = value(make_authority("authority", kYear));
  const Identity other = value(make_authority("authority", kYear));
  const std::string client = value(make_certificate(authority, kClient, kYear)).certificate;
  const std::string list = value(revoke(authority, "", {client}, kYear));
  CHECK_THAT(message(revoke(other, "", {client}, kYear)), Contains("another CA"));
  CHECK_THAT(message(revoke(other, list, {}, kYear)), Contains("not issued by this CA"));
  CHECK_THAT(message(revoke(authority, client, {}, kYear)), Contains("no revocation list"));
}

TEST_CASE("an authority needs a certificate and the key that belongs to it") {
  const Identity authority = value(make_authority("authority", kYear));
  const Identity other = value(make_authority("other", kYear));
  CHECK_THAT(message(make_certificate({authority.certificate, other.key}, kClient, kYear)),
             Contains("does not match"));
  CHECK_THAT(message(make_certificate({authority.certificate, ""}, kClient, kYear)),
             Contains("no private key"));
  CHECK_THAT(message(make_certificate({authority.key, authority.key}, kClient, kYear)),
             Contains("no certificate"));
}

TEST_CASE("a name has 1 to 64 characters") {
  CHECK(make_authority(std::string(64, 'a'), kYear));
  CHECK_THAT(message(make_authority(std::string(65, 'a'), kYear)), Contains("1 to 64 characters"));
  CHECK_THAT(message(make_authority("", kYear)), Contains("1 to 64 characters"));
}

}  // namespace
}  // namespace holdfast::tls
