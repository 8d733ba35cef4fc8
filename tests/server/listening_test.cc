#include "server/listening.h"

#include "tests/catch.h"

namespace holdfast::server {

TEST_CASE("others are told the first address that they reach") {
  struct Case {
    const char* listening;
    const char* told;
  };
  for (const Case& one :
       {Case{"127.0.0.1:2379", "127.0.0.1:2379"}, Case{"127.0.0.1:2379,10.0.0.5:2379", "10.0.0.5:2379"},
        Case{"10.0.0.5:2379,127.0.0.1:2379", "10.0.0.5:2379"},
        Case{"[::1]:2379,[fd00::5]:2379,10.0.0.5:2379", "[fd00::5]:2379"},
        Case{"0.0.0.0:2381,127.0.0.1:2379,10.0.0.5:2379", "10.0.0.5:2379"},
        // Who reads this must ask for --advertise.
        Case{"127.0.0.1:2379,0.0.0.0:2381", "0.0.0.0:2381"}}) {
    INFO(one.listening);
    CHECK(reachable_address(*parse_endpoints(one.listening)).to_string() == one.told);
  }
}

TEST_CASE("addresses that do not meet go together") {
  for (const char* listen :
       {"127.0.0.1:2379,10.0.0.5:2379", "127.0.0.1:0,127.0.0.1:0", "127.0.0.1:1,[::1]:1",
        "127.0.0.1:1,127.0.0.1:2", "10.0.0.5:2379,0.0.0.0:2378", "a.example:1,b.example:1"}) {
    INFO(listen);
    Options options;
    options.listen = *parse_endpoints(listen);
    const auto checked = check_addresses(options);
    CHECK(checked);
  }
}

}  // namespace holdfast::server
