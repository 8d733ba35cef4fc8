#include "server/discovery/service_client.h"

#include <map>
#include <utility>

#include "base/read_file.h"
#include "net/capnp/rpc_connection.h"
#include "net/connect.h"
#include "net/kj_time.h"
#include "schema/api.capnp.h"
#include "schema/error.h"

namespace holdfast::server {
namespace {

// docs/operating/deploying.md#bootstrap-by-discovery. DO NOT CHANGE: members of different versions must find
// the same key.
constexpr const char* kDiscoveryKeyPrefix = "/holdfast/discovery/";
constexpr milliseconds kServiceTimeout{5000};

capnp::Data::Reader wire_bytes(const std::string& text) {
  return kj::arrayPtr(text.data(), text.size()).asBytes();
}

}  // namespace

/// All methods throw kj::Exception if the connection fails or a response is late.
class DiscoveryServiceClient::Connection {
 public:
  Connection(net::EventLoop& loop, const Endpoint& endpoint, const net::Encryption& encryption)
      : loop_(loop),
        rpc_(loop.run_until(net::connect(loop, endpoint, kServiceTimeout, encryption))),
        service_(rpc_.bootstrap().castAs<schema::Holdfast>()),
        keys_(service_.configRequest().send().getConfig()) {}

  Result<void> log_in(const std::string& user, const std::string& password) {
    auto request = service_.authRequest().send().getAuth().logInRequest();
    request.setUser(user.c_str());
    request.setPassword(password.c_str());
    const auto response = send(kj::mv(request));
    const auto outcome = response.getOutcome();
    if (outcome.isError()) return fail(read_error(outcome.getError()));
    login_token_ = outcome.getOk().getToken().cStr();
    return {};
  }

  /// 0 if the member does not report it.
  std::uint64_t cluster_id() {
    auto response = service_.clusterRequest().send().getCluster().selfRequest().send().then(
        [](auto self) { return self.getMember().getClusterId(); });
    return loop_.run_until(loop_.timer().timeoutAfter(net::to_kj(kServiceTimeout), kj::mv(response)));
  }

  Result<Stored> get(const std::string& key) {
    auto request = keys_.getRequest();
    auto range = request.initGet().initRange();
    range.setBegin(wire_bytes(key));
    range.setEnd(wire_bytes(key + '\0'));
    const auto response = send(kj::mv(request));
    const auto outcome = response.getOutcome();
    if (outcome.isError()) return fail(read_error(outcome.getError()));
    const auto entries = outcome.getOk().getEntries();
    if (entries.size() == 0) return Stored{};
    const auto value = entries[0].getValue().asChars();
    return Stored{std::string(value.begin(), value.end()), entries[0].getModRevision()};
  }

  Result<bool> put(const std::string& key, std::uint64_t expected, const std::string& value) {
    auto request = keys_.putRequest();
    auto write = request.initPut();
    write.setKey(wire_bytes(key));
    write.setValue(wire_bytes(value));
    write.setConditional(true);
    write.setExpected(expected);
    const auto response = send(kj::mv(request));
    const auto outcome = response.getOutcome();
    if (!outcome.isError()) return true;
    const Error error = read_error(outcome.getError());
    if (error.code == Errc::kRevisionMismatch) return false;
    return fail(error);
  }

 private:
  template <typename Params, typename Results>
  capnp::Response<Results> send(capnp::Request<Params, Results> request) {
    auto header = request.initCall();
    header.setTimeoutMs(static_cast<std::uint32_t>(kServiceTimeout.count()));
    header.setToken(login_token_.c_str());
    // The service's own timeout comes first, because its error names the cause.
    return loop_.run_until(loop_.timer().timeoutAfter(net::to_kj(2 * kServiceTimeout),
                                                      kj::Promise<capnp::Response<Results>>(request.send())));
  }

  net::EventLoop& loop_;
  net::RpcConnection rpc_;
  schema::Holdfast::Client service_;
  schema::Config::Client keys_;
  std::string login_token_;
};

DiscoveryServiceClient::DiscoveryServiceClient(const DiscoveryOptions& options, net::EventLoop& loop)
    : options_(options), loop_(loop), key_(kDiscoveryKeyPrefix + options.token) {}

DiscoveryServiceClient::~DiscoveryServiceClient() noexcept(false) = default;

Result<std::unique_ptr<DiscoveryServiceClient>> DiscoveryServiceClient::create(
    const DiscoveryOptions& options, net::EventLoop& loop) {
  std::unique_ptr<DiscoveryServiceClient> client(new DiscoveryServiceClient(options, loop));
  if (options.tls || options.tls_files != tls::Files()) {
    auto credentials = tls::Credentials::load({.files = options.tls_files});
    if (!credentials)
      return fail(Errc::kInvalidArgument, "TLS for --discovery-endpoints: " + credentials.error().message);
    client->encryption_ = {net::Encryption::Use::kRequired, *std::move(credentials)};
  }
  if (!options.password_file.empty()) {
    auto password = read_secret_file(options.password_file);
    if (!password)
      return fail(Errc::kInvalidArgument, "--discovery-password-file: " + password.error().message);
    client->password_ = *std::move(password);
  }
  return client;
}

template <typename T, typename Request>
Result<T> DiscoveryServiceClient::call(Request request) {
  try {
    if (connection_.get() == nullptr) {
      connection_ = kj::heap<Connection>(loop_, options_.endpoints[endpoint_index_], encryption_);
      const auto logged_in =
          options_.user.empty() ? Result<void>() : connection_->log_in(options_.user, password_);
      if (!logged_in) return fail(on_failure(logged_in.error()));
    }
    Result<T> result = request(*connection_);
    if (!result) return fail(on_failure(result.error()));
    return result;
  } catch (const kj::Exception& exception) {
    const std::string hint = " (the endpoint must be the client port of a Holdfast member)";
    return fail(on_failure({Errc::kUnavailable, exception.getDescription().cStr() + hint}));
  }
}

Error DiscoveryServiceClient::on_failure(const Error& error) {
  const std::string service = "the discovery service at " + options_.endpoints[endpoint_index_].to_string();
  connection_ = nullptr;
  endpoint_index_ = (endpoint_index_ + 1) % options_.endpoints.size();
  switch (error.code) {
    case Errc::kNotLoggedIn:
      return {error.code, service +
                              " requires authentication; set --discovery-user and --discovery-password-file, "
                              "or --discovery-cert and --discovery-key"};
    case Errc::kWrongPassword:
      return {error.code,
              service + " rejected the login; check --discovery-user and --discovery-password-file"};
    case Errc::kAuthOff:
      return {error.code, service +
                              " has authentication disabled; remove --discovery-user and "
                              "--discovery-password-file"};
    case Errc::kPermissionDenied:
      return {error.code,
              service + " denied access; grant the user read and write permission on the key " + key_};
    case Errc::kInvalidArgument:
    case Errc::kLimitExceeded:
      return {error.code, service + " rejected the request: " + error.message};
    default:
      return {Errc::kUnavailable, service + " is unavailable: " + error.message};
  }
}

Result<void> DiscoveryServiceClient::check_one_service() {
  if (options_.endpoints.size() == 1) return {};
  std::map<std::uint64_t, std::string> clusters;  // one endpoint of each
  for (const Endpoint& endpoint : options_.endpoints) {
    try {
      const std::uint64_t id = Connection(loop_, endpoint, encryption_).cluster_id();
      if (id != 0) clusters.emplace(id, endpoint.to_string());
    } catch (const kj::Exception&) {
      // One reachable endpoint is enough for discovery, and read() reports the failure if there is none.
    }
  }
  if (clusters.size() <= 1) return {};
  return fail(Errc::kInvalidArgument,
              "--discovery-endpoints: " + clusters.begin()->second + " and " + clusters.rbegin()->second +
                  " belong to different clusters, so the token could bootstrap two clusters; list only "
                  "endpoints of one discovery service");
}

Result<DiscoveryServiceClient::Stored> DiscoveryServiceClient::read() {
  return call<Stored>([this](Connection& connection) { return connection.get(key_); });
}

Result<bool> DiscoveryServiceClient::compare_and_swap(std::uint64_t expected, const std::string& value) {
  return call<bool>([&](Connection& connection) { return connection.put(key_, expected, value); });
}

}  // namespace holdfast::server
