#pragma once

#include <kj/async.h>

#include <string>
#include <string_view>

#include "base/result.h"
#include "rpc/http/answer.h"
#include "rpc/http/client.h"

namespace holdfast::rpc::http {

/// The token that a request's calls are to show: its own, or that of a login with its password. Empty: none.
kj::Promise<Result<std::string>> token_of(Client& client, const Authorization& shown);

/// Whether the method at `path` verifies a password from the request's body.
bool verifies_password(std::string_view path);
/// Fails with DISCONNECTED soon after the client has disconnected. Join a password check with this promise,
/// so that an abandoned attempt leaves the password queue sooner than other requests are cancelled.
kj::Promise<void> when_login_abandoned(Client& client);

}  // namespace holdfast::rpc::http
