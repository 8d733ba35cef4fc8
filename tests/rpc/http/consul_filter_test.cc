#include <memory>
#include <string>
#include <vector>

#include "rpc/protocols/consul/filter/filter.h"
#include "rpc/protocols/consul/uuid.h"
#include "tests/catch.h"

namespace holdfast::rpc::consul {
namespace {

/// An instance with a passing check on its node and a critical check of its own.
struct FilteredInstance {
  using Checks = std::vector<catalog::Shared<catalog::Check>>;

  bool matches(const std::string& text, FilterShape shape = FilterShape::kHealthEntry) {
    const auto filter = ::holdfast::rpc::consul::Filter::parse(text, shape);
    INFO(text << ": " << (filter ? "" : filter.error().message));
    REQUIRE(filter);
    return filter->matches({"dc1", &node, &service, nullptr, node_checks, service_checks}, work);
  }

  catalog::Node node{.name = "n1", .address = "10.0.0.1", .meta = {{"rack", "r1"}}, .has_agent = true};
  catalog::Service service{.id = "web-1",
                           .name = "web",
                           .port = 80,
                           .tags = {"v1", "café €😀"},
                           .meta = {{"env", "prod"}, {"a/b", "x\ty"}},
                           .tagged_addresses = {{"wan", {"192.0.2.1", 443}}}};
  Checks node_checks = {
      std::make_shared<catalog::Check>(catalog::Check{.id = "disk", .status = catalog::Health::kPassing})};
  Checks service_checks = {std::make_shared<catalog::Check>(
      catalog::Check{.id = "ttl", .service_id = "web-1", .kind = catalog::Check::Kind::kTtl})};
  std::size_t work = 0;
};

/// Returns: an empty text if the filter is valid.
std::string filter_error(const std::string& text) {
  const auto filter = ::holdfast::rpc::consul::Filter::parse(text, FilterShape::kHealthEntry);
  return filter ? "" : filter.error().message;
}

std::string repeated_term(const std::string& term, int count) {
  std::string text = term;
  while (--count > 0) text += " or " + term;
  return text;
}

}  // namespace

TEST_CASE("an empty filter matches everything") {
  CHECK(::holdfast::rpc::consul::Filter().is_empty());
  CHECK(FilteredInstance().matches(""));
}

TEST_CASE("a filter compares text, numbers, booleans, tags and maps") {
  FilteredInstance web;
  for (const std::string text : {"Service.Service == web",
                                 "Service.ID!=`web`",
                                 "\"b-\" in Service.ID",
                                 "Service.ID matches `b-\\d$`",
                                 "Service.Port == 80",
                                 "Service.Port == \"0x50\"",
                                 "Service.Port != -80",
                                 "Service.EnableTagOverride == F",
                                 "v1 in Service.Tags",
                                 "Service.Tags not contains v",
                                 "Service.Tags is not empty",
                                 "env in Service.Meta",
                                 R"("caf\u00e9 \u20ac\U0001F600" in Service.Tags)",
                                 R"(Service.Meta["a/b"] == "\x78\t\171")",
                                 R"("/Service/Meta/a~1b" contains y)",
                                 R"("/Service" not in "/Service/Tags")",
                                 "Service.TaggedAddresses.wan.Port == 443",
                                 "Node.Datacenter == dc1",
                                 "Service.Kind == ``",
                                 "Service.Proxy.Upstreams is empty"}) {
    CHECK(web.matches(text));
    CHECK_FALSE(web.matches("not " + text));
  }
  CHECK(web.matches("ServiceName == web and NodeMeta.rack == r1 and Node == n1", FilterShape::kCatalogEntry));
}

TEST_CASE("in a filter, not binds tighter than and, which binds tighter than or") {
  FilteredInstance web;
  CHECK(web.matches("Service.Port == 80 or Service.Port == 1 and Service.Port == 2"));
  CHECK_FALSE(web.matches("( Service.Port == 80 or Service.Port == 1 )\nand Service.Port == 2"));
  CHECK_FALSE(web.matches("not Service.Port == 80 and Service.Port == 2"));
}

TEST_CASE("a comparison on Checks is true if it is true for any check") {
  FilteredInstance web;
  CHECK(web.matches("Checks.Status == passing and Checks.Status != passing"));
  CHECK(web.matches("Checks.ServiceTags is empty and v1 in Checks.ServiceTags and Checks.Type == ttl"));
  web.node_checks = web.service_checks = {};
  CHECK(web.matches("Checks is empty"));
  CHECK_FALSE(web.matches("Checks.Status != passing or Service.Proxy.Upstreams.Datacenter != dc1"));
}

TEST_CASE("a missing key satisfies the negative operators and matches, as in Consul") {
  FilteredInstance web;
  for (const std::string test : {"!= ``", "not contains x", "matches x", "not matches x"})
    CHECK(web.matches("Service.Meta.absent " + test));
  for (const std::string test : {"== ``", "contains ``"})
    CHECK_FALSE(web.matches("Service.Meta.absent " + test));
}

TEST_CASE("a filter sees the derived ID and addresses of a node") {
  FilteredInstance web;
  CHECK(web.matches("Node.ID == `" + node_uuid("n1") + "` and Node.TaggedAddresses.wan == `10.0.0.1`"));
  web.node = {.name = "external", .is_permanent = true};
  CHECK(web.matches("Node.ID == `` and Node.TaggedAddresses is empty"));
}

TEST_CASE("the error for an invalid filter names the position and the fix") {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"ServiceName == web", "byte 1: this endpoint has no selector \"ServiceName\"; use one of Node.ID,"},
      {"Service.Tags == v1", "use in, contains or is empty"},
      {"Service.Port == http", "byte 17: expected an integer"},
      {"Service.Connect.Native == yes", "expected true or false"},
      {"Service.ID = web", "byte 12: expected =="},
      {"Service.ID == web-1", "in quotes"},
      {"Service.ID == \"web", "no closing quote"},
      {R"(Service.ID matches "\d")", "backticks"},
      {"Service.ID matches `(`", "the regular expression is not valid"},
      {"(Service.ID == a", "but found the end"},
      {"\"web\" == Service.ID", "swap the operands"},
      {"Service.ID == `\xff`", "UTF-8"}};
  for (const auto& [text, message] : cases) CHECK_THAT(filter_error(text), Catch::Contains(message));
}

TEST_CASE("a filter is accepted at each limit and rejected beyond it") {
  const auto check_limit = [](int limit, const std::string& message, const auto& filter_of) {
    CHECK(filter_error(filter_of(limit)).empty());
    CHECK_THAT(filter_error(filter_of(limit + 1)), Catch::Contains(message));
  };
  check_limit(16384, "16384 bytes", [](int n) { return "Checks is empty" + std::string(n - 15, ' '); });
  check_limit(32, "32 deep",
              [](int n) { return std::string(n, '(') + "Checks is empty" + std::string(n, ')'); });
  check_limit(128, "128 comparisons", [](int n) { return repeated_term("Checks is empty", n); });
  check_limit(8, "8 regular expressions", [](int n) { return repeated_term("Node.Node matches a", n); });
  check_limit(512, "512 bytes",
              [](int n) { return "Node.Node matches `[" + std::string(n - 2, 'a') + "]`"; });
  check_limit(15, "500 instructions", [](int n) { return repeated_term("a in Checks.Notes", n); });
  CHECK_THAT(filter_error("Node.Node matches `" + repeated_term("\\pN", 8) + "`"),
             Catch::Contains("512 bytes"));
  CHECK(filter_error("Node.Node matches `a.{20}`").empty());
  CHECK_THAT(filter_error("Checks.Output matches `a.{20}`"), Catch::Contains("500 instructions"));
  CHECK_THAT(filter_error("Node.Node matches `\\pL{1000}`"), Catch::Contains("500 instructions"));
}

TEST_CASE("a filter reports work in proportion to the text that it scans") {
  FilteredInstance web;
  web.service.meta["env"] = std::string(4096, 'a');
  CHECK_FALSE(web.matches("Service.Meta.env == b"));
  CHECK(web.work < 100);
  CHECK_FALSE(web.matches("b in Service.Meta.env"));
  CHECK(web.work > 4096);
  // A backtracking engine would not finish.
  CHECK_FALSE(web.matches("Service.Meta.env matches `(a+)+b`"));
  CHECK(web.work > 5 * 4096);
}

}  // namespace holdfast::rpc::consul
