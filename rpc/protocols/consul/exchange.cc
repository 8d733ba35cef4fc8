#include "rpc/protocols/consul/exchange.h"

#include <algorithm>
#include <charconv>

#include "base/endpoint.h"
#include "base/letter_case.h"
#include "base/text.h"
#include "rpc/forwarded_for.h"
#include "rpc/protocols/capnp/api_call.h"
#include "rpc/protocols/consul/gzip.h"
#include "rpc/protocols/consul/node_names.h"
#include "rpc/protocols/http/json_text.h"
#include "rpc/protocols/http/transport/headers.h"
#include "rpc/protocols/http/transport/response.h"

namespace holdfast::rpc::consul {

namespace {

constexpr milliseconds kDefaultWait = std::chrono::minutes(5);
// A member notices the loss of its leader after about a second, and then repeats its blocking queries. They
// fail after this time, which is how a lock's holder learns that it may have lost the lock.
constexpr milliseconds kBlockingReadTimeout{4000};

}  // namespace

Exchange::Exchange(http::Client& client, const http::HttpRequest& request, http::Response& response)
    : client_(client), request_(request), response_(response), parameters_(http::parse_query(request.query)) {
  read_common_parameters();
  find_origin();
}

// --- The request

void Exchange::read_common_parameters() {
  for (const auto& [parameter, header] :
       {std::pair("ns", "X-Consul-Namespace"), std::pair("partition", "X-Consul-Partition")}) {
    const std::string name = has(parameter)
                                 ? text(parameter)
                                 : std::string(http::find_header(request_.headers, header).value_or(""));
    if (!name.empty() && name != "default")
      reject("namespaces and partitions are not supported; remove " + std::string(parameter));
  }
  if (!text("peer").empty()) reject("cluster peering is not supported; remove peer");
  if (has("stale") && has("consistent"))
    reject("Cannot specify ?stale with ?consistent, conflicting semantics.");
}

void Exchange::find_origin() {
  const std::vector<IpNetwork>& proxies = client_.context.consul.trusted_proxies;
  const std::string header = proxies.empty() ? "" : http::forwarded_for(request_.headers);
  const Result<IpAddress> origin = client_address(*client_.caller, header, proxies);
  if (!origin) return reject(origin.error().message);
  origin_ = *origin;
}

catalog::Node Exchange::agent_node() const {
  if (!origin_.is_localhost()) {
    const std::string address = origin_.to_string();
    return {.name = node_name_of(address), .address = address, .has_agent = true};
  }
  const Identity& member = client_.context.identity;
  const Result<Endpoint> endpoint = parse_endpoint(member.client_endpoint);
  return {.name = member.name, .address = endpoint ? endpoint->host : origin_.to_string(), .has_agent = true};
}

std::string Exchange::stored_node_name(const std::string& name) const {
  return client_.context.has_catalog_node(name) ? name : with_dashes(name);
}

bool Exchange::has(std::string_view parameter) const {
  return std::ranges::any_of(parameters_, [parameter](const auto& one) { return one.name == parameter; });
}

std::vector<std::string> Exchange::texts(std::string_view parameter) const {
  std::vector<std::string> values;
  for (const http::QueryParameter& one : parameters_) {
    if (one.name == parameter) values.push_back(one.value);
  }
  return values;
}

std::string Exchange::text(std::string_view parameter) const {
  std::vector<std::string> values = texts(parameter);
  return values.empty() ? std::string() : std::move(values.front());
}

std::optional<std::uint64_t> Exchange::number(std::string_view parameter) {
  if (!has(parameter)) return std::nullopt;
  const std::string value = text(parameter);
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
  if (error != std::errc() || end != value.data() + value.size())
    reject("Invalid " + std::string(parameter) + ": \"" + abbreviated(value) +
           "\" is not a whole number from 0 to 2^64-1");
  return number;
}

bool Exchange::boolean(std::string_view parameter) {
  const std::string value = lower_case(text(parameter));
  if (!has(parameter) || value == "false" || value == "f" || value == "0") return false;
  if (!value.empty() && value != "true" && value != "t" && value != "1")
    reject("Invalid value for ?" + std::string(parameter) + "; use true or false");
  return true;
}

Filter Exchange::filter(FilterShape shape) {
  is_filter_read_ = true;
  if (texts("filter").size() > 1)
    reject("Invalid filter: send one filter, and combine its conditions with and");
  Result<Filter> parsed = Filter::parse(text("filter"), shape);
  if (!parsed) reject(parsed.error().message);
  return parsed ? *std::move(parsed) : Filter();
}

const Json& Exchange::json() {
  if (trimmed(body_).empty()) return json_;
  Result<Json> parsed = http::parse_json(std::exchange(body_, {}));
  if (parsed) {
    json_ = *std::move(parsed);
  } else {
    reject("Request decode failed: " + parsed.error().message);
  }
  return json_;
}

void Exchange::reject(std::string problem) {
  if (problem_.empty()) problem_ = std::move(problem);
}

/// A client must not act on items that it meant to exclude.
void Exchange::reject_unused_filter() {
  if (!is_filter_read_ && !text("filter").empty())
    reject("this endpoint does not support filter; only the lists of the catalog, health and the agent do");
}

std::optional<Sent> Exchange::refuse_datacenter(const std::string& name) {
  if (name.empty() || lower_case(name) == datacenter()) return std::nullopt;
  return send_text(500, "No path to datacenter; the only datacenter is " + datacenter());
}

// --- Calls

CallOptions Exchange::call_options() const {
  std::string token = text("token");
  if (token.empty()) token = trimmed(http::find_header(request_.headers, "X-Consul-Token").value_or(""));
  if (token.empty()) token = client_.credentials.text;
  CallOptions options = client_.options();
  const Caller& caller = *options.caller;
  const std::string& default_user = client_.context.consul.user;
  if (!token.empty()) {
    options.caller = client_.context.gate.with_token(options.caller, token);
  } else if (!default_user.empty() && caller.user.empty() && caller.names.empty()) {
    options.caller = std::make_shared<const Caller>(Caller{.address = caller.address,
                                                           .user = default_user,
                                                           .connection = caller.connection,
                                                           .client = caller.client,
                                                           .link = caller.link});
  }
  return options;
}

Sent Exchange::try_call(Request request, std::function<Sent(const Result<Answer>&)> then) {
  reject_unused_filter();
  if (!problem_.empty()) return send_text(400, problem_);
  return ask(client_.context, std::move(request), call_options())
      .then([then = std::move(then)](const Result<Answer>& answer) { return then(answer); });
}

Sent Exchange::call(Request request, Then then) {
  return try_call(std::move(request), [this, then = std::move(then)](const Result<Answer>& answer) {
    return answer ? then(*answer) : send_error(answer.error());
  });
}

Sent Exchange::change_catalog(catalog::Edit edit, bool returns_true) {
  return call(state::ChangeCatalog{std::move(edit)}, [this, returns_true](const Answer&) {
    return returns_true ? send_json("true") : send_text(200, "");
  });
}

milliseconds Exchange::read_wait_limit() {
  const std::string limit = text("wait");
  const auto parsed = parse_go_duration(limit.empty() ? "0" : limit);
  if (!parsed) reject("Invalid wait time \"" + abbreviated(limit) + "\"; use a duration such as 30s or 5m");
  if (!parsed || parsed->count() <= 0) return kDefaultWait;
  return std::min(std::chrono::ceil<milliseconds>(*parsed), limits::kMaxCallTimeout);
}

std::optional<Wait> Exchange::read_wait() {
  if (continued_wait_) return continued_wait_;
  Wait wait{Revision(text("index").empty() ? 0 : number("index").value_or(0)), read_wait_limit()};
  if (!wait.after) return std::nullopt;
  // Up to a sixteenth more, so that the queries of different clients do not keep ending together.
  constexpr std::uint64_t kSteps = 1021;
  const auto step = static_cast<std::int64_t>(client_.caller->connection * 631 % kSteps);
  wait.limit += wait.limit * step / static_cast<std::int64_t>(16 * kSteps);
  return wait;
}

Sent Exchange::query(QueryCatalog query, std::function<Sent(const CatalogView&)> then) {
  CallOptions options = call_options();
  options.wait = read_wait();
  reject_unused_filter();
  if (!problem_.empty()) return send_text(400, problem_);
  query.serializable = query.serializable || has("stale");
  query.is_blocking = options.wait.has_value();
  if (options.wait) {
    if (const Result<void> allowed = client_.check_wait_limit(); !allowed) return send_error(allowed.error());
    options.timeout = kBlockingReadTimeout;
    client_.channel.is_polling = true;
    client_.channel.start_waiting();
  }
  return ask(client_.context, std::move(query), options)
      .then([this, wait = options.wait, then = std::move(then)](const Result<Answer>& answer) {
        if (!answer) return send_error(answer.error());
        const auto& found = std::get<CatalogAnswer>(*answer);
        add_index_headers(found, wait);
        view_ = found.view;
        view_index_ = found.changed;
        return then(*view_);
      });
}

Sent Exchange::query_while(const QueryCatalog& request,
                           const std::function<bool(const CatalogView&)>& keeps_waiting,
                           const std::function<Sent(const CatalogView&)>& then) {
  return query(request, [this, request, keeps_waiting, then](const CatalogView& view) {
    const auto left =
        std::chrono::ceil<milliseconds>(started_ + read_wait_limit() - client_.context.loop.now());
    // A wait also ends without a change when the member stops.
    const bool has_ended =
        left <= milliseconds(0) || (continued_wait_ && view_index_ <= continued_wait_->after);
    if (has_ended || !keeps_waiting(view)) return then(view);
    continued_wait_ = Wait{view_index_, left};
    extra_headers_.clear();
    return query_while(request, keeps_waiting, then);
  });
}

void Exchange::add_index_headers(const CatalogAnswer& answer, const std::optional<Wait>& wait) {
  // An index that is not in this cluster's history comes from another cluster, or from before a restore.
  const bool is_known =
      wait && wait->after <= answer.revision && wait->after.next() >= client_.context.first_watchable();
  const Revision index = is_known ? std::max(answer.changed, wait->after) : answer.changed;
  add_header("X-Consul-Index", std::to_string(index.value()));
  add_header("X-Consul-KnownLeader", answer.leaderless ? "false" : "true");
  add_header("X-Consul-LastContact",
             std::to_string(answer.leaderless.value_or(Duration(0)) / milliseconds(1)));
}

// --- Responses

kj::HttpHeaders Exchange::headers(kj::StringPtr content_type) const {
  kj::HttpHeaders headers = http::inert_headers(content_type);
  for (const auto& [name, value] : extra_headers_) headers.add(name, value.c_str());
  return headers;
}

Sent Exchange::send_text(unsigned status, std::string text) {
  return http::send_answer(response_, headers(http::kPlainTextType), status, std::move(text));
}

Sent Exchange::send_json(std::string text, unsigned status) {
  return http::send_answer(response_, headers("application/json"), status, std::move(text));
}

Sent Exchange::send_error(const Error& error) {
  switch (error.code) {
    case Errc::kInvalidArgument:
      return send_text(400, error.message);
    case Errc::kLimitExceeded:
      // Terraform and OpenTofu look for "too large", and then split their state into several keys.
      return send_text(413, "Request too large: " + error.message);
    case Errc::kInvalidToken:
      return send_text(403, "ACL not found");
    case Errc::kNotLoggedIn:
      return send_text(403,
                       "Permission denied: send a token from \"holdfast user token\", or start holdfastd "
                       "with --consul-user");
    case Errc::kPermissionDenied:
      return send_text(403, "Permission denied: " + error.message);
    case Errc::kUnavailable:
      return send_text(500, "No cluster leader: " + error.message);
    default:
      return send_text(500, error.message);
  }
}

/// The path and the parameters that select items.
std::string Exchange::encoding_name() const {
  std::string name(request_.path);
  for (const auto& [parameter, value, is_malformed] : parameters_) {
    if (parameter == "tag" || parameter == "passing" || parameter == "node-meta" || parameter == "filter")
      name += ' ' + parameter + std::to_string(value.size()) + ':' + value;
  }
  return name;
}

Sent Exchange::send_listing(Listing listing) {
  const auto codings = http::find_header(request_.headers, "Accept-Encoding");
  ListingBody list = listing_body(client_, std::move(view_), encoding_name(), std::move(listing),
                                  codings && accepts_gzip(*codings));
  kj::HttpHeaders list_headers = headers("application/json");
  list_headers.add("Vary", "Accept-Encoding");
  if (list.is_gzip) list_headers.add("Content-Encoding", "gzip");
  return http::send_large_response(client_, response_, kj::mv(list_headers), std::move(list.body));
}

}  // namespace holdfast::rpc::consul
