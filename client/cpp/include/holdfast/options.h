#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "holdfast/result.h"
#include "holdfast/tls.h"
#include "holdfast/types.h"
#include "holdfast/users.h"

/// The options of a Client. Included by holdfast/client.h.
namespace holdfast::client {

struct Options {
  /// "host:port" of any members. While the client is connected it hears of others: it stays in touch when all
  /// of these have been replaced. URLs are taken too; "https://" requires TLS, of all members.
  /// An entry can be a comma-separated list.
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};
  milliseconds connect_timeout = std::chrono::seconds(1);  ///< to one member
  milliseconds call_timeout = std::chrono::seconds(5);     ///< of a call, with its retries
  /// TTL of the session under which writes are exactly-once; it begins with the first write. Zero: no
  /// session, and a write whose answer is lost is reported as kUnknown instead of being repeated.
  milliseconds session_ttl = std::chrono::seconds(30);
  /// Where the client's callbacks run; none: on its I/O thread, which they must not block.
  std::function<void(std::function<void()>)> executor = {};
  TlsOptions tls = {};  ///< not given: connections are in plaintext
  Credentials credentials = {};
  /// False: connect only to `endpoints`, for example behind a proxy, and never to other members' addresses.
  bool discover_members = true;
  /// Receives one line when a lock or a registration is lost, and when an outage starts or ends. Runs on the
  /// executor. By default, the lines go to standard error.
  std::function<void(const std::string&)> on_warning = {};
  /// Spreads clients over the members. False: try `endpoints` in the given order.
  bool random_first_endpoint = true;
  /// Receives false when an outage has lasted for 2 s, and true when it ends. Runs on the executor. Calls
  /// alternate and never overlap.
  std::function<void(bool is_available)> on_availability = {};
  /// Identifies this client in `holdfast watchers`. Empty: PROGRAM@HOST:PID.
  std::string client_name = {};
};

/// What variables say: HOLDFAST_ENDPOINTS, HOLDFAST_TIMEOUT, HOLDFAST_CLIENT_NAME, HOLDFAST_USER,
/// _PASSWORD_FILE, _TOKEN_FILE, and HOLDFAST_TLS, _CERTS, _CA, _CERT, _KEY, _CRL and _AUTO_TLS, as the
/// options of the holdfast command. What none of them names is as in `defaults`. Errors: kInvalidArgument,
/// naming the variable.
Result<Options> options_from_environment(Options defaults = {});

}  // namespace holdfast::client
