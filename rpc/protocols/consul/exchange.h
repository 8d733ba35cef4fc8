#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_network.h"
#include "rpc/methods.h"
#include "rpc/protocols/consul/fields.h"
#include "rpc/protocols/consul/filter/filter.h"
#include "rpc/protocols/consul/listing.h"
#include "rpc/protocols/http/handlers.h"
#include "rpc/protocols/http/transport/url.h"

namespace holdfast::rpc::consul {

/// Completes when the response was sent.
using Sent = kj::Promise<void>;

/// One request of Consul's API. It outlives every promise that its methods return.
class Exchange {
 public:
  Exchange(http::Client& client, const http::HttpRequest& request, http::Response& response);

  // --- The request

  /// The decoded part of the path that follows the endpoint's prefix: a key, a name or an ID.
  const std::string& subject() const { return subject_; }
  void set_subject(std::string subject) { subject_ = std::move(subject); }
  std::string& body() { return body_; }
  bool has(std::string_view parameter) const;
  /// Empty if the parameter is missing.
  std::string text(std::string_view parameter) const;
  std::vector<std::string> texts(std::string_view parameter) const;

  // The following record a problem if the input is invalid. The methods that make calls report it instead.
  std::optional<std::uint64_t> number(std::string_view parameter);
  /// False if the parameter is missing, and true if it has no value.
  bool boolean(std::string_view parameter);
  Filter filter(FilterShape shape);
  /// Parses the body. An empty body is null.
  const Json& json();
  Fields fields() { return fields(json()); }
  Fields fields(const Json& object) { return {object, problem_}; }
  void reject(std::string problem);
  const std::string& problem() const { return problem_; }
  /// Sends an error if the request names another datacenter. Returns: none if the request can continue.
  std::optional<Sent> refuse_datacenter(const std::string& name);

  /// The client's address, which a trusted proxy may have supplied.
  const IpAddress& origin() const { return origin_; }
  /// The node that stands for the client's host.
  catalog::Node agent_node() const;
  /// Accepts both spellings of a client's node, unless another node has exactly that name.
  std::string stored_node_name(const std::string& name) const;
  const std::string& datacenter() const { return client_.context.consul.datacenter; }
  const http::Client& client() const { return client_; }

  // --- Calls. `then` receives the answer and sends the response. Errors are sent as Consul reports them.

  using Then = std::function<Sent(const Answer&)>;
  /// Passes errors to `then` too.
  Sent try_call(Request request, std::function<Sent(const Result<Answer>&)> then);
  Sent call(Request request, Then then);
  /// Sends an empty response, or `true` if `returns_true`.
  Sent change_catalog(catalog::Edit edit, bool returns_true = false);
  /// Applies the parameters of consistency and of blocking queries. The response gets the index headers.
  Sent query(QueryCatalog query, std::function<Sent(const CatalogView&)> then);

  /// The same, but waits for further changes while `keeps_waiting` is true, up to the parameter `wait`.
  Sent query_while(const QueryCatalog& request, const std::function<bool(const CatalogView&)>& keeps_waiting,
                   const std::function<Sent(const CatalogView&)>& then);

  // --- Responses

  Sent send_text(unsigned status, std::string text);
  Sent send_json(std::string text, unsigned status = 200);
  Sent send_error(const Error& error);
  /// Requires: it is called by the `then` of query(), and the listing depends only on the path and
  /// parameters.
  Sent send_listing(Listing listing);
  void add_header(kj::StringPtr name, std::string value) {
    extra_headers_.emplace_back(name, std::move(value));
  }

 private:
  /// Checks the parameters and headers that all endpoints accept.
  void read_common_parameters();
  void find_origin();
  void reject_unused_filter();
  CallOptions call_options() const;
  milliseconds read_wait_limit();
  std::optional<Wait> read_wait();
  void add_index_headers(const CatalogAnswer& answer, const std::optional<Wait>& wait);
  kj::HttpHeaders headers(kj::StringPtr content_type) const;
  std::string encoding_name() const;

  http::Client& client_;
  const http::HttpRequest& request_;
  http::Response& response_;
  const std::vector<http::QueryParameter> parameters_;
  IpAddress origin_;
  std::string subject_;
  std::string body_;
  Json json_;
  bool is_filter_read_ = false;
  std::string problem_;  // the first one; empty: the request is valid so far
  std::vector<std::pair<kj::StringPtr, std::string>> extra_headers_;
  catalog::Shared<CatalogView> view_;
  Revision view_index_;
  const Instant started_ = client_.context.loop.recent();
  std::optional<Wait> continued_wait_;  // of query_while()
};

}  // namespace holdfast::rpc::consul
