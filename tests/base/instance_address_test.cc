#include "base/instance_address.h"

#include <string>

#include "tests/catch.h"

namespace holdfast {

TEST_CASE("host names and IP addresses are valid instance addresses") {
  for (const char* address : {"10.0.0.1", "db_1.example.", "bücher.example", "::1", "2001:DB8::80",
                              "::ffff:10.0.0.1", "fe80::1%eth0"}) {
    CAPTURE(address);
    CHECK(is_valid_instance_address(address));
  }
}

TEST_CASE("an instance address with a port, whitespace or a control character is rejected") {
  for (const char* address : {"127.0.0.3:81", "db:5432", "[::1]", "[::1]:80", "http://db", "fe80::1%eth0:80",
                              "::g", "10.0.0.1/8", "a,b"}) {
    CHECK_THAT(check_instance_address(address).error().message, Catch::Contains("port in its own field"));
  }
  for (const char* address :
       {" db", "db\r", "d\tb", "db\x7f", "db\u00a0", "\ufeffdb", "db\u2028", "d\u200bb"}) {
    CHECK_THAT(check_instance_address(address).error().message, Catch::Contains("whitespace"));
  }
  CHECK_FALSE(is_valid_instance_address(std::string("::1\0x", 5)));
}

}  // namespace holdfast
