#include "server/etcd/translation.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>
#include <string_view>
#include <utility>

#include "base/letter_case.h"
#include "base/limits.h"
#include "base/text.h"
#include "net/resolve.h"
#include "server/listening.h"

namespace holdfast::server::etcd_mode {

namespace {

struct Url {
  Endpoint endpoint;
  bool is_https = false;
  std::string member = {};  // in --initial-cluster
};
using Urls = std::vector<Url>;

/// The flags of one port's TLS, and their options.
struct TlsNames {
  std::string prefix;  // of the flags, and of --cert and --key
  std::string crl_flag, ca_option, crl_option, automatic_option;
};

bool is_digits(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

/// Reads a duration of Go, such as "1h30m" or "1.5s", and rounds it up.
std::optional<milliseconds> parse_go_duration(std::string_view text) {
  constexpr std::array<std::pair<std::string_view, double>, 7> kNanoseconds{
      {{"ns", 1}, {"us", 1e3}, {"\xC2\xB5s", 1e3}, {"ms", 1e6}, {"s", 1e9}, {"m", 6e10}, {"h", 3.6e12}}};
  constexpr double kMaxNanoseconds = 9.2e18;
  if (text == "0") return milliseconds(0);
  double total = 0;
  while (!text.empty()) {
    double number = 0;
    const auto [end, error] =
        std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
    if (error != std::errc() || number < 0) return std::nullopt;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    const auto unit =
        std::ranges::find_if(kNanoseconds, [&](auto one) { return text.starts_with(one.first); });
    if (unit == kNanoseconds.end()) return std::nullopt;
    text.remove_prefix(unit->first.size());
    total += std::round(number * unit->second);
  }
  if (!std::isfinite(total) || total > kMaxNanoseconds) return std::nullopt;
  return milliseconds(static_cast<milliseconds::rep>(std::ceil(total / 1e6)));
}

Result<Url> parse_url(const std::string& text) {
  const std::size_t scheme_end = text.find("://");
  const std::string scheme = lower_case(text.substr(0, text.find(':')));
  if (scheme == "unix" || scheme == "unixs")
    return fail(Errc::kInvalidArgument, "Unix sockets are not supported; use an https URL on 127.0.0.1");
  if (scheme_end != scheme.size() || (scheme != "http" && scheme != "https")) {
    return fail(Errc::kInvalidArgument,
                "\"" + abbreviated(text) + "\" must have the form http://HOST:PORT or https://HOST:PORT");
  }
  std::string address = text.substr(scheme_end + 3);
  if (address.starts_with(':')) address.insert(0, "0.0.0.0");
  auto endpoint = parse_endpoint(address);
  if (!endpoint) return fail(endpoint.error());
  return Url{*std::move(endpoint), scheme == "https"};
}

/// Returns: the distinct addresses of the URLs with that scheme.
std::vector<Endpoint> endpoints_with(const Urls& urls, bool is_https) {
  std::vector<Endpoint> endpoints;
  for (const Url& url : urls) {
    if (url.is_https == is_https && std::ranges::find(endpoints, url.endpoint) == endpoints.end())
      endpoints.push_back(url.endpoint);
  }
  return endpoints;
}

/// etcd advertises a wildcard address, and a connection to that address reaches the caller's own machine.
Endpoint dialed(const Endpoint& endpoint) {
  return endpoint.is_wildcard() ? Endpoint{"127.0.0.1", endpoint.port} : endpoint;
}

class Translator {
 public:
  Translator(const Settings& settings, const OptionSources& own, Findings& findings)
      : settings_(settings), own_(own), findings_(findings) {}

  Translation run() {
    const std::string name = value("name", "default");
    set("name", name, "name");
    set("data-dir", name + ".etcd", "data-dir");
    set("election-timeout", "1000ms", "election-timeout");
    for (const auto& [flag, source] : settings_)
      findings_.check(translate_flag(*find_flag(flag), source.text));
    translate_logging();
    // translate_clients() depends on the result of translate_metrics().
    for (const auto step :
         {&Translator::translate_metrics, &Translator::translate_clients, &Translator::translate_peers,
          &Translator::translate_compaction, &Translator::translate_approximations})
      findings_.check((this->*step)());
    OptionSources others = std::exchange(options_, {});
    if (auto good = translate_discovery(others); !good) return {std::move(others), fail(good.error())};
    return {std::move(others), std::move(options_)};
  }

 private:
  bool has(std::string_view flag) const { return settings_.contains(flag); }
  bool is_on(std::string_view flag) const { return value(flag) == "true"; }
  std::string value(std::string_view flag, const std::string& otherwise = "") const {
    const auto found = settings_.find(flag);
    return found == settings_.end() ? otherwise : found->second.text;
  }
  std::string origin(std::string_view flag) const {
    const auto found = settings_.find(flag);
    return found == settings_.end() ? "the default of --" + std::string(flag) : found->second.name;
  }
  void set(std::string_view option, std::string text, std::string_view flag) {
    options_[std::string(option)] = {origin(flag), std::move(text)};
  }
  void copy(std::string_view flag, std::string_view option) {
    if (has(flag)) set(option, value(flag), flag);
  }
  void ignore(std::string_view flag) {
    if (has(flag)) findings_.ignored.push_back(origin(flag));
  }
  void warn(std::string_view flag, const std::string& text) {
    findings_.warnings.push_back(origin(flag) + ": " + text);
  }
  std::unexpected<Error> reject(std::string_view flag, const std::string& problem) const {
    return fail(Errc::kInvalidArgument, origin(flag) + ": " + problem);
  }

  Result<Urls> urls_of(std::string_view flag, const std::string& otherwise = "") const {
    Urls urls;
    for (const std::string& entry : split_list(value(flag, otherwise))) {
      if (entry.empty()) continue;
      const std::size_t equals = flag == "initial-cluster" ? entry.find('=') : std::string::npos;
      const bool is_named = equals != std::string::npos;
      if (flag == "initial-cluster" && !is_named)
        return reject(flag, "\"" + abbreviated(entry) + "\" must have the form NAME=URL");
      auto url = parse_url(is_named ? entry.substr(equals + 1) : entry);
      if (!url) return reject(flag, url.error().message);
      if (is_named) url->member = entry.substr(0, equals);
      urls.push_back(*std::move(url));
    }
    if (urls.empty() && has(flag)) return reject(flag, "the list contains no URL");
    return urls;
  }

  /// A duration of zero leaves the option at its default.
  Result<void> set_duration(std::string_view option, const std::string& text, std::string_view flag) {
    const auto duration = parse_go_duration(text);
    if (!duration) return reject(flag, "\"" + abbreviated(text) + "\" is not a duration such as 5s or 1h30m");
    if (duration->count() != 0) set(option, duration_text(*duration), flag);
    return {};
  }

  Result<void> translate_flag(const Flag& flag, const std::string& text) {
    if (std::ranges::find(flag.satisfied, std::string_view(text)) != flag.satisfied.end()) return {};
    if (flag.use == Flag::Use::kUnsupported)
      return reject(flag.name, "this setting is not supported; " + std::string(flag.advice));
    if (flag.use == Flag::Use::kIgnored) ignore(flag.name);
    if (flag.use != Flag::Use::kRenamed) return {};
    if (flag.type == Flag::Type::kDuration) return set_duration(flag.option, text, flag.name);
    const bool is_milliseconds = flag.type == Flag::Type::kMilliseconds;
    if (is_milliseconds && !is_digits(text))
      return reject(flag.name, "\"" + abbreviated(text) + "\" must be a number of milliseconds");
    set(flag.option, is_milliseconds ? text + "ms" : text, flag.name);
    return {};
  }

  void translate_logging() {
    const std::string level = value("log-level");
    copy("log-level", "log-level");
    if (level == "dpanic" || level == "panic" || level == "fatal") set("log-level", "error", "log-level");
    if (is_on("debug")) set("log-level", "debug", "debug");
    copy("log-format", "log-format");
    if (value("log-format") == "console") set("log-format", "text", "log-format");
  }

  Result<void> translate_compaction() {
    constexpr std::string_view kRetention = "auto-compaction-retention";
    const std::string mode = value("auto-compaction-mode", "periodic");
    if (mode != "periodic" && mode != "revision")
      return reject("auto-compaction-mode", "\"" + abbreviated(mode) + "\" must be periodic or revision");
    if (mode == "revision") return ignore(kRetention), Result<void>();
    const std::string retention = value(kRetention, "0");
    return set_duration("history-age", is_digits(retention) ? retention + "h" : retention, kRetention);
  }

  Result<void> translate_metrics() {
    constexpr std::string_view kFlag = "listen-metrics-urls";
    const auto urls = urls_of(kFlag);
    if (!urls) return fail(urls.error());
    for (const bool is_https : {false, true}) {
      if (const auto addresses = endpoints_with(*urls, is_https); !addresses.empty())
        set(is_https ? "pages-tls-listen" : "pages-listen", to_text(addresses), kFlag);
    }
    return {};
  }

  /// The flags that Holdfast accepts with a warning, because it cannot do exactly what they request.
  Result<void> translate_approximations() {
    if (has("wal-dir"))
      warn("wal-dir",
           "Holdfast keeps its log in the data directory, so put that directory on the faster disk");
    if (const auto bytes = parse_size(value("max-request-bytes"));
        bytes && *bytes > limits::kMostRequestBytes) {
      set("max-request-bytes", std::to_string(limits::kMostRequestBytes), "max-request-bytes");
      warn("max-request-bytes",
           "the limit is reduced to Holdfast's maximum of " + size_text(limits::kMostRequestBytes));
    }
    const std::string token = value("auth-token", "simple");
    const std::string type = token.substr(0, token.find(','));
    if (type == "simple") return {};
    if (type != "jwt") return reject("auth-token", "\"" + abbreviated(type) + "\" must be simple or jwt");
    warn("auth-token",
         "Holdfast issues its own tokens instead of JWTs, and ignores the keys and the TTL; the tokens are "
         "valid on every member and survive restarts, but tokens that another program signs are rejected");
    return {};
  }

  /// As in etcd, the scheme of a URL enables TLS, and the TLS flags have no effect without an https URL.
  Result<void> translate_tls(const TlsNames& names, bool is_https, std::string_view urls_flag) {
    const std::string cert = names.prefix + "cert-file";
    const std::string key = names.prefix + "key-file";
    const std::string ca = names.prefix + "trusted-ca-file";
    const std::string cert_auth = names.prefix + "client-cert-auth";
    const std::string automatic = names.prefix + "auto-tls";
    if (!is_https) {
      for (const std::string& flag : {cert, key, ca, names.crl_flag, cert_auth, automatic}) {
        if (value(flag) != "false") ignore(flag);
      }
      return {};
    }
    const bool is_automatic = is_on(automatic) && !has(cert) && !has(key);
    if (!is_automatic && (!has(cert) || !has(key)))
      return reject(urls_flag, "an https URL requires --" + cert + " and --" + key + ", or --" + automatic);
    if (is_automatic && (has(ca) || is_on(cert_auth))) {
      return reject(automatic, "a self-signed certificate cannot be combined with --" + ca + " or --" +
                                   cert_auth + "; set --" + cert + " and --" + key);
    }
    const bool verifies = is_on(cert_auth) || has(names.crl_flag) || (!names.prefix.empty() && !is_automatic);
    if (verifies && !has(ca))
      return reject(urls_flag, "verifying certificates requires their CA; set --" + ca + " FILE");
    set(names.prefix + "tls", "required", urls_flag);
    if (is_automatic) set(names.automatic_option, "true", automatic);
    copy(cert, names.prefix + "cert");
    copy(key, names.prefix + "key");
    copy(ca, names.ca_option);
    copy(names.crl_flag, names.crl_option);
    return {};
  }

  Result<void> translate_clients() {
    constexpr std::string_view kListen = "listen-client-urls";
    constexpr std::string_view kListenHttp = "listen-client-http-urls";
    constexpr std::string_view kAdvertise = "advertise-client-urls";
    auto listen = urls_of(kListen, "http://localhost:2379");
    if (!listen) return fail(listen.error());
    const auto listen_http = urls_of(kListenHttp);
    if (!listen_http) return fail(listen_http.error());
    const auto advertise = urls_of(kAdvertise);
    if (!advertise) return fail(advertise.error());
    if (endpoints_with(*listen, false).empty() && !endpoints_with(*listen_http, false).empty()) {
      return reject(kListenHttp,
                    "every client URL serves all protocols, so an http URL would serve gRPC without TLS; use "
                    "https, or --listen-metrics-urls for metrics and health checks");
    }
    listen->insert(listen->end(), listen_http->begin(), listen_http->end());

    const bool is_https = !endpoints_with(*listen, true).empty();
    const std::vector<Endpoint> addresses = endpoints_with(*listen, is_https);
    set("listen", to_text(addresses), kListen);
    if (const auto plaintext = endpoints_with(*listen, false); is_https && !plaintext.empty())
      set("plaintext-listen", to_text(plaintext), kListen);
    std::vector<Endpoint> advertised = endpoints_with(*advertise, is_https);
    if (advertised.empty()) advertised = endpoints_with(*advertise, !is_https);
    if (const Endpoint address = dialed(reachable_address(advertised.empty() ? addresses : advertised));
        address.port != 0)
      set("advertise", address.to_string(), kAdvertise);

    // As in etcd, the https metrics URLs use the clients' TLS flags.
    const bool uses_tls = is_https || options_.contains("pages-tls-listen");
    if (uses_tls && has("trusted-ca-file")) {
      set("require-client-cert", "true", "trusted-ca-file");
      if (!is_on("client-cert-auth")) set("no-cert-users", "true", "client-cert-auth");
    }
    auto translated = translate_tls({"", "client-crl-file", "client-ca", "client-crl", "auto-tls"}, uses_tls,
                                    is_https ? kListen : "listen-metrics-urls");
    if (uses_tls && !is_https) set("tls", "off", kListen);
    return translated;
  }

  Result<void> translate_peers() {
    constexpr std::string_view kListen = "listen-peer-urls";
    constexpr std::string_view kAdvertise = "initial-advertise-peer-urls";
    const auto listen = urls_of(kListen, "http://localhost:2380");
    if (!listen) return fail(listen.error());
    const auto advertise = urls_of(kAdvertise);
    if (!advertise) return fail(advertise.error());
    const auto cluster = urls_of("initial-cluster");
    if (!cluster) return fail(cluster.error());
    const bool is_https = listen->front().is_https;
    const std::array<std::pair<std::string_view, const Urls*>, 3> lists{
        {{kListen, &*listen}, {kAdvertise, &*advertise}, {"initial-cluster", &*cluster}}};
    for (const auto& [flag, urls] : lists) {
      if (endpoints_with(*urls, !is_https).empty()) continue;
      return reject(flag, std::string("all peer URLs must have the scheme of the first URL in --") +
                              "listen-peer-urls, which is " + (is_https ? "https" : "http"));
    }

    // A member has one peer address. No other machine can depend on an additional loopback address.
    const std::vector<Endpoint> addresses = endpoints_with(*listen, is_https);
    if (std::ranges::count_if(addresses, [](const Endpoint& one) { return !net::is_loopback(one); }) > 1)
      return reject(kListen, "a member listens for peers on one address; list one URL, or use 0.0.0.0");
    const Endpoint address = reachable_address(addresses);
    for (const Endpoint& other : addresses) {
      if (other != address) findings_.ignored.push_back(other.to_string() + " in " + origin(kListen));
    }
    set("peer-listen", address.to_string(), kListen);

    const std::vector<Endpoint> advertised = endpoints_with(*advertise, is_https);
    const auto self = std::ranges::find(*cluster, value("name", "default"), &Url::member);
    Endpoint own = advertised.empty() ? address : reachable_address(advertised);
    if (self != cluster->end() && (advertised.empty() || std::ranges::count(advertised, self->endpoint) > 0))
      own = self->endpoint;
    if (own.port != 0) set("peer-advertise", dialed(own).to_string(), kAdvertise);
    findings_.check(translate_bootstrap(*cluster, dialed(own)));
    return translate_tls({"peer-", "peer-crl-file", "peer-ca", "peer-crl", "auto-peer-tls"}, is_https,
                         kListen);
  }

  Result<void> translate_bootstrap(const Urls& cluster, const Endpoint& own) {
    constexpr std::string_view kState = "initial-cluster-state";
    const std::string state = value(kState, "new");
    if (state != "new" && state != "existing")
      return reject(kState, "\"" + abbreviated(state) + "\" must be new or existing");
    // Without the option, a restart accepts any token, so the flag can be removed after the bootstrap.
    if (value("initial-cluster-token") != "etcd-cluster") copy("initial-cluster-token", "cluster-token");

    std::vector<std::string> members;
    std::vector<Endpoint> addresses;
    for (const Url& url : cluster) {
      if (&*std::ranges::find(cluster, url.member, &Url::member) != &url) continue;  // a member's further URL
      addresses.push_back(dialed(url.endpoint));
      members.push_back(url.member + "=" + addresses.back().to_string());
    }
    if (state == "existing" && !own_.contains("restore")) {
      set("join-peers", addresses.empty() ? own.to_string() : to_text(addresses), kState);
    } else if (!members.empty()) {
      set("cluster", joined(members, ","), "initial-cluster");
    }
    return {};
  }

  /// `others`: the translation of all other flags. A list of members or a join replaces discovery.
  Result<void> translate_discovery(const OptionSources& others) {
    const bool is_selected = has("discovery") || has("discovery-config") || has("discovery-srv") ||
                             has("discovery-endpoints") || has("discovery-token");
    if (!is_selected || others.contains("cluster") || others.contains("join-peers")) {
      for (const auto& [flag, source] : settings_) {
        if (find_flag(flag)->use == Flag::Use::kDiscovery) ignore(flag);
      }
      return {};
    }
    if (has("discovery")) return reject("discovery", "etcd's v2 discovery service is not supported");
    if (has("discovery-config")) return reject("discovery-config", "this section is not supported");
    if (has("discovery-srv")) {
      const std::string service = others.contains("peer-tls") ? "etcd-server-ssl" : "etcd-server";
      const std::string suffix = has("discovery-srv-name") ? "-" + value("discovery-srv-name") : "";
      copy("discovery-srv", "discovery-srv");
      set("discovery-srv-service", service + suffix, suffix.empty() ? "discovery-srv" : "discovery-srv-name");
      set("discovery-size", "all", "discovery-srv");
    }
    return has("discovery-endpoints") || has("discovery-token") ? translate_discovery_service()
                                                                : Result<void>();
  }

  Result<void> translate_discovery_service() {
    constexpr std::string_view kEndpoints = "discovery-endpoints";
    if (!own_.contains("discovery-size")) {
      return reject(has(kEndpoints) ? kEndpoints : "discovery-token",
                    "the discovery service must be a Holdfast cluster, and every member needs "
                    "--discovery-size NUMBER");
    }
    bool uses_tls = value("discovery-insecure-transport") == "false";
    std::vector<std::string> addresses;
    for (const std::string& url : split_list(value(kEndpoints))) {
      const PastedEndpoint endpoint(url);
      uses_tls = uses_tls || endpoint.is_https;
      addresses.push_back(endpoint.address);
    }
    if (has(kEndpoints)) set(kEndpoints, joined(addresses, ","), kEndpoints);
    if (uses_tls) set("discovery-tls", "true", kEndpoints);
    copy("discovery-cacert", "discovery-ca");
    for (const char* const flag : {"discovery-token", "discovery-cert", "discovery-key", "discovery-user"})
      copy(flag, flag);
    return {};
  }

  const Settings& settings_;
  const OptionSources& own_;
  Findings& findings_;
  OptionSources options_;
};

}  // namespace

Translation translate(const Settings& settings, const OptionSources& own, Findings& findings) {
  return Translator(settings, own, findings).run();
}

}  // namespace holdfast::server::etcd_mode
