#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>

#include <string>

#include "base/result.h"
#include "rpc/http/client.h"

namespace holdfast::rpc::http {

/// The credentials that a route accepts in addition to a client certificate.
struct LoginPolicy {
  bool accepts_token = false;
  bool accepts_basic = false;
  bool has_password_in_body = false;
};

/// The credentials in a request's Authorization header.
struct Authorization {
  bool is_basic = false;
  std::string text = {};  ///< "USER:PASSWORD" for Basic, and otherwise a token
};

/// Credentials that the policy does not accept are ignored.
Authorization read_authorization(const kj::HttpHeaders& headers, const LoginPolicy& policy);

/// The token for the request's calls. Logs in if the credentials are a password. Empty: no token.
kj::Promise<Result<std::string>> token_of(Client& client, const Authorization& shown);

/// Fails with DISCONNECTED soon after the client has disconnected. Join a password check with this promise,
/// so that an abandoned attempt leaves the password queue sooner than other requests are cancelled.
kj::Promise<void> when_abandoned(Client& client);

}  // namespace holdfast::rpc::http
