#pragma once

#include <kj/async.h>

#include <string>

#include "base/result.h"
#include "rpc/http/answer.h"
#include "rpc/http/client.h"

namespace holdfast::rpc::http {

/// The token that a request's calls are to show: its own, or that of a login with its password. Empty: none.
kj::Promise<Result<std::string>> token_of(Client& client, const Authorization& shown);

}  // namespace holdfast::rpc::http
