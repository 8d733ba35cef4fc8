#include "server/discovery/service_client.h"

#include <map>
#include <utility>

#include "base/read_file.h"
#include "server/blocking_client.h"

namespace holdfast::server {
namespace {

// docs/operating/deploying.md#bootstrap-by-discovery. DO NOT CHANGE: members of different versions must find
// the same key.
constexpr const char* kDiscoveryKeyPrefix = "/holdfast/discovery/";
constexpr milliseconds kServiceTimeout{5000};

capnp::Data::Reader wire_bytes(const std::string& text) {
  return kj::arrayPtr(text.data(), text.size()).asBytes();
}

Result<void> log_in_to_service(BlockingClient& client, const std::string& user, const std::string& password) {
  auto request = client.api().authRequest().send().getAuth().logInRequest();
  request.setUser(user.c_str());
  request.setPassword(password.c_str());
  const auto token = client.call(kj::mv(request), [](auto login) { return string_of(login.getToken()); });
  if (!token) return fail(token.error());
  client.set_token(*token);
  return {};
}

}  // namespace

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
      // The service's own timeout comes first, because its error names the cause.
      connection_ = kj::heap<BlockingClient>(loop_, options_.endpoints[endpoint_index_], encryption_,
                                             kServiceTimeout, 2 * kServiceTimeout);
      const auto logged_in =
          options_.user.empty() ? Result<void>() : log_in_to_service(*connection_, options_.user, password_);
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
      BlockingClient client(loop_, endpoint, encryption_, kServiceTimeout, kServiceTimeout);
      const auto self = client.send(client.api().clusterRequest().send().getCluster().selfRequest());
      const std::uint64_t id = self.getMember().getClusterId();  // 0 if the member does not report it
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
  return call<Stored>([this](BlockingClient& client) {
    auto request = client.api().configRequest().send().getConfig().getRequest();
    auto range = request.initGet().initRange();
    range.setBegin(wire_bytes(key_));
    range.setEnd(wire_bytes(key_ + '\0'));
    return client.call(kj::mv(request), [](auto page) {
      const auto entries = page.getEntries();
      if (entries.size() == 0) return Stored{};
      const auto value = entries[0].getValue().asChars();
      return Stored{std::string(value.begin(), value.end()), entries[0].getModRevision()};
    });
  });
}

Result<bool> DiscoveryServiceClient::compare_and_swap(std::uint64_t expected, const std::string& value) {
  return call<bool>([&](BlockingClient& client) -> Result<bool> {
    auto request = client.api().configRequest().send().getConfig().putRequest();
    auto write = request.initPut();
    write.setKey(wire_bytes(key_));
    write.setValue(wire_bytes(value));
    write.setConditional(true);
    write.setExpected(expected);
    auto written = client.call(kj::mv(request), [](auto) { return true; });
    if (!written && written.error().code == Errc::kRevisionMismatch) return false;
    return written;
  });
}

}  // namespace holdfast::server
