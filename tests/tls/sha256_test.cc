#include "tls/sha256.h"

#include <string>

#include "tests/catch.h"

namespace holdfast::tls {

TEST_CASE("SHA-256 is the standard's, however the bytes are cut") {
  // Ref: FIPS 180-2, B.1: the digest of "abc"
  const std::string expected(
      "\xba\x78\x16\xbf\x8f\x01\xcf\xea\x41\x41\x40\xde\x5d\xae\x22\x23"
      "\xb0\x03\x61\xa3\x96\x17\x7a\x9c\xb4\x10\xff\x61\xf2\x00\x15\xad",
      Sha256::kBytes);
  Sha256 digest;
  digest.add("a");
  digest.add("bc");
  CHECK(digest.finish() == expected);
}

TEST_CASE("HMAC-SHA-256 is the standard's") {
  // Ref: RFC 4231, 4.3
  const std::string expected(
      "\x5b\xdc\xc1\x46\xbf\x60\x75\x4e\x6a\x04\x24\x26\x08\x95\x75\xc7"
      "\x5a\x00\x3f\x08\x9d\x27\x39\x83\x9d\xec\x58\xb9\x64\xec\x38\x43",
      Sha256::kBytes);
  CHECK(hmac_sha256("Jefe", "what do ya want for nothing?") == expected);
}

}  // namespace holdfast::tls
