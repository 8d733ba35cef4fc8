#pragma once

#include <kj/compat/http.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "rpc/protocols/http/errors.h"
#include "rpc/protocols/http/handlers.h"
#include "rpc/protocols/http/login.h"
#include "rpc/protocols/http/origin.h"

namespace holdfast::rpc::http {

/// The paths that start with `prefix` and that `filter` accepts. Without a filter, only `prefix` itself.
struct RoutePaths {
  std::string_view prefix;
  bool (*filter)(std::string_view path);
};

/// A set of HTTP methods, with one bit for each kj::HttpMethod.
using Verbs = std::uint64_t;
/// A GET that is a WebSocket handshake.
constexpr Verbs kWebSocketVerb = Verbs{1} << 63U;

enum class Ports { kClient, kClientAndMetrics };

struct RouteErrors {
  ErrorFormat wrong_verb;  ///< status 405
  ErrorFormat others;
};

/// A row of the route table. The constructor makes every policy mandatory.
struct Route {
  constexpr Route(RoutePaths paths_in, Verbs verbs_in, OriginPolicy origin_in, LoginPolicy login_in,
                  Ports ports_in, RouteErrors errors_in, Handler& handler_in, const char* help_in = nullptr)
      : paths(paths_in),
        verbs(verbs_in),
        origin(origin_in),
        login(login_in),
        ports(ports_in),
        errors(errors_in),
        handler(handler_in),
        help(help_in) {}

  bool allows(kj::HttpMethod verb) const { return (verbs >> static_cast<unsigned>(verb) & 1U) != 0; }
  bool allows_websocket() const { return (verbs & kWebSocketVerb) != 0; }
  /// The value of the Allow header: "GET, HEAD".
  std::string allowed_verbs() const;

  RoutePaths paths;
  Verbs verbs;
  OriginPolicy origin;
  LoginPolicy login;
  Ports ports;
  RouteErrors errors;
  Handler& handler;
  const char* help;  ///< follows the path on the index page; null: the route is not listed
};

/// The first route that matches both arguments, or else the first route that matches the path. An unknown
/// path gets a route that responds with 404 and has the strictest policies.
const Route& find_route(kj::HttpMethod verb, std::string_view path);

}  // namespace holdfast::rpc::http
