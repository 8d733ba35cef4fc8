#include "rpc/protocols/consul/check_definition.h"

#include <algorithm>
#include <array>
#include <cctype>

#include "base/endpoint.h"
#include "base/letter_case.h"
#include "base/text.h"
#include "base/unicode.h"
#include "rpc/probes/probe_executor.h"

namespace holdfast::rpc::consul {

namespace {

using CheckKind = catalog::Check::Kind;

constexpr auto kUnsupportedChecks = std::to_array<std::string_view>(
    {"Args", "ScriptArgs", "Script", "DockerContainerID", "AliasNode", "AliasService", "UDP", "H2PING",
     "OSService", "TCPUseTLS", "ProxyHTTP", "ProxyGRPC"});
constexpr std::array<std::pair<std::string_view, CheckKind>, 3> kProbeFields = {
    {{"HTTP", CheckKind::kHttp}, {"TCP", CheckKind::kTcp}, {"GRPC", CheckKind::kGrpc}}};
constexpr milliseconds kMinInterval{1000};
constexpr milliseconds kMinDeregisterAfter{60'000};
constexpr std::uint64_t kMaxResultsInARow = 1000;

/// Zero if the field is missing.
milliseconds read_span(const Fields& fields, std::string_view name) {
  return std::chrono::ceil<milliseconds>(fields.duration(name).value_or(std::chrono::nanoseconds(0)));
}

bool is_control(unsigned char letter) { return (letter < ' ' && letter != '\t') || letter == 0x7f; }

bool has_space_or_control(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char letter) { return letter <= ' ' || letter == 0x7f; });
}

std::vector<std::string> read_headers(const Fields& fields) {
  std::vector<std::string> headers;
  for (const auto& [name, values] : fields.entries("Header")) {
    if (name.empty() || has_space_or_control(name) || name.find_first_of(":;") != std::string::npos)
      fields.reject("Invalid check: \"" + abbreviated(name) + "\" is not the name of a header");
    // The value is left out of the messages, because it may be a password.
    for (const Json& value : *values) {
      if (value.is_string() && std::ranges::none_of(value.get_ref<const std::string&>(), is_control)) {
        headers.push_back(name + ": " + value.get<std::string>());
      } else {
        fields.reject("Invalid check: the header " + abbreviated(name) +
                      " must be a list of strings without line breaks");
      }
    }
  }
  return headers;
}

void check_target(const Fields& fields, CheckKind kind, const std::string& target) {
  if (has_space_or_control(target))
    return fields.reject(
        "Invalid check: the address contains a space or a control character; write a space as %20");
  if (kind == CheckKind::kHttp) {
    const std::string url = lower_case(target);
    if (!url.starts_with("http://") && !url.starts_with("https://"))
      fields.reject("Invalid check: HTTP must be a URL that starts with http:// or https://");
    return;
  }
  const std::string address = kind == CheckKind::kGrpc ? target.substr(0, target.find('/')) : target;
  if (const Result<Endpoint> endpoint = parse_endpoint(address); !endpoint)
    fields.reject("Invalid check: " + endpoint.error().message);
}

catalog::Probe read_probe(const Fields& fields, CheckKind kind, std::string target, const IpAddress& origin) {
  // Go dials its own host if the host is missing.
  if (kind != CheckKind::kHttp && target.starts_with(':')) target.insert(0, "localhost");
  check_target(fields, kind, target);
  const std::string method = lower_case(fields.text("Method"));
  if ((!method.empty() && method != "get" && method != "head") || fields.is_set("Body"))
    fields.reject("Invalid check: members send only GET or HEAD requests without a body");
  const auto in_a_row = [&fields](std::string_view name) {
    return static_cast<std::uint32_t>(std::max<std::uint64_t>(fields.number(name, kMaxResultsInARow), 1));
  };
  const milliseconds timeout = read_span(fields, "Timeout");
  return {.target = std::move(target),
          .origin = origin.to_string(),
          .is_local = origin.is_localhost(),
          .uses_head = method == "head",
          .uses_tls = fields.boolean("GRPCUseTLS"),
          .skips_verify = fields.boolean("TLSSkipVerify"),
          .server_name = fields.text("TLSServerName"),
          .headers = read_headers(fields),
          .timeout = timeout > milliseconds(0) ? timeout : kDefaultProbeTimeout,
          .successes = in_a_row("SuccessBeforePassing"),
          .failures = in_a_row("FailuresBeforeCritical"),
          .warnings = static_cast<std::uint32_t>(fields.number("FailuresBeforeWarning", kMaxResultsInARow)),
          .ignores_redirects = fields.boolean("DisableRedirects")};
}

}  // namespace

catalog::Health read_status(const Fields& fields) {
  const std::string status = fields.text("Status");
  if (status == "passing") return catalog::Health::kPassing;
  if (status == "warning") return catalog::Health::kWarning;
  if (!status.empty() && status != "critical")
    fields.reject("Invalid check status \"" + abbreviated(status) + "\"; use passing, warning or critical");
  return catalog::Health::kCritical;
}

catalog::Check read_agent_check(const Fields& fields, const IpAddress& origin) {
  for (const std::string_view name : kUnsupportedChecks) {
    if (fields.is_set(name))
      fields.reject("Invalid check: " + std::string(name) +
                    " is not supported, and members run no scripts; use an HTTP, TCP, GRPC or TTL check");
  }
  catalog::Check check{
      .id = {}, .name = fields.text("Name"), .status = read_status(fields), .notes = fields.text("Notes")};
  for (const auto& [name, kind] : kProbeFields) {
    if (!fields.is_set(name)) continue;
    if (check.is_probe()) fields.reject("Invalid check: use only one of HTTP, TCP and GRPC");
    check.kind = kind;
    check.probe = read_probe(fields, kind, fields.text(name), origin);
  }
  const milliseconds ttl = read_span(fields, "TTL");
  const milliseconds interval = read_span(fields, "Interval");
  if ((ttl > milliseconds(0)) == check.is_probe() || (interval > milliseconds(0)) != check.is_probe())
    fields.reject("Invalid check: set either TTL, or one of HTTP, TCP and GRPC together with Interval");
  if (!check.is_probe()) check.kind = CheckKind::kTtl;
  check.interval = check.is_probe() ? std::max(interval, kMinInterval) : ttl;
  if (const milliseconds after = read_span(fields, "DeregisterCriticalServiceAfter"); after > milliseconds(0))
    check.deregister_after = std::max(after, kMinDeregisterAfter);
  return check;
}

std::string clean_output(std::string_view output) {
  std::string clean;
  while (!output.empty()) {
    const std::size_t length = character_length(output);
    if (clean.size() + std::max<std::size_t>(length, 1) > catalog::kMaxOutputBytes) break;
    clean += length > 0 ? output.substr(0, length) : "?";
    output.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return clean;
}

}  // namespace holdfast::rpc::consul
