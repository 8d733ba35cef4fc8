#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "rpc/protocols/consul/filter/filter.h"
#include "tests/fuzz/targets.h"

namespace holdfast::fuzz {

void consul_filter(std::string_view bytes) {
  using rpc::consul::Filter;
  using rpc::consul::FilterShape;
  using Checks = std::vector<catalog::Shared<catalog::Check>>;
  // Clients choose the values of a record as freely as the filter.
  const std::string text(bytes.substr(bytes.size() / 2, 256));
  const catalog::Node node{.name = "n1", .meta = {{"a/b", text}}, .has_agent = bytes.size() % 2 == 0};
  const catalog::Service service{.id = text,
                                 .name = "web",
                                 .port = 80,
                                 .tags = {"v1", text},
                                 .meta = {{text, text}},
                                 .tagged_addresses = {{"wan", {text, 443}}}};
  const Checks checks = {std::make_shared<catalog::Check>(catalog::Check{.id = "ttl", .output = text})};
  const std::vector<std::pair<FilterShape, rpc::consul::FilterSubject>> items = {
      {FilterShape::kAgentService, {"dc1", &node, &service}},
      {FilterShape::kCheck, {"dc1", &node, &service, checks[0].get()}},
      {FilterShape::kCheck, {"dc1", &node, nullptr, checks[0].get()}},
      {FilterShape::kNode, {"dc1", &node}},
      {FilterShape::kCatalogEntry, {"dc1", &node, &service}},
      {FilterShape::kHealthEntry, {"dc1", &node, &service, nullptr, checks, checks}}};

  for (const auto& [shape, subject] : items) {
    const auto filter = Filter::parse(bytes, shape);
    if (!filter) {
      INVARIANT(filter.error().message.size() < 2048, "an error message does not repeat a long filter");
      continue;
    }
    std::size_t work = 0;
    const bool is_match = filter->matches(subject, work);
    INVARIANT(work > 0 || bytes.empty(), "the caller can count on work to end its turn");
    // The negation can exceed a limit.
    const auto negation = Filter::parse("not (" + std::string(bytes) + ")", shape);
    INVARIANT(!negation || negation->matches(subject, work) != is_match, "a negation inverts the result");
  }
}

std::vector<std::string> consul_filter_seeds() {
  return {R"-(Service.Tags contains "v1" and not (Checks.Status != passing or Checks is empty))-",
          R"-(ServiceMeta["team-name"] == `a b` or "\x76\u0031\061" not in ServiceTags)-",
          R"-(Node matches "^n[0-9]+$" and Node not matches `(?i)\.test`)-",
          R"-(Port == 80 or Weights.Passing != "0x10" or EnableTagOverride == true)-",
          R"-("/Meta/a~1b" == x and TaggedAddresses is not empty)-",
          R"-(TaggedAddresses.wan.Port == -1 or Proxy.Upstreams.Datacenter != dc1)-",
          R"-(ServiceName != "" and ServiceTags not contains v1)-"};
}

}  // namespace holdfast::fuzz
