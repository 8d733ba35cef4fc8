#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "rpc/protocols/http/client.h"

namespace holdfast::rpc::http {

/// The credentials that a route accepts in addition to a client certificate.
struct LoginPolicy {
  bool accepts_token = false;
  bool accepts_basic = false;
  bool has_password_in_body = false;
};

/// The token in "Sec-WebSocket-Protocol: Bearer, TOKEN". A browser cannot set any other header of a WebSocket
/// handshake.
std::optional<std::string_view> subprotocol_token(const kj::HttpHeaders& headers);

/// Credentials that the policy does not accept are ignored. subprotocol_token() takes precedence.
Authorization read_authorization(const kj::HttpHeaders& headers, const LoginPolicy& policy);

/// The token for the request's calls. Logs in if the credentials are a password. Empty: no token.
kj::Promise<Result<std::string>> token_of(Client& client);
/// The same without a promise. Returns: nullopt if a password has to be checked.
std::optional<std::string> token_without_login(const Client& client);

/// Fails with DISCONNECTED soon after the client has disconnected. Join a password check with this promise,
/// so that an abandoned attempt leaves the password queue sooner than other requests are cancelled.
kj::Promise<void> when_abandoned(Client& client);

}  // namespace holdfast::rpc::http
