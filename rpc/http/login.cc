#include "rpc/http/login.h"

#include <kj/debug.h>

#include "rpc/capnp/api_call.h"

namespace holdfast::rpc::http {
namespace {

/// Not zero, because a client that has closed only its sending side still reads the response.
constexpr kj::Duration kLoginTimeAfterDisconnect = 1 * kj::SECONDS;

}  // namespace

kj::Promise<Result<std::string>> token_of(Client& client, const Authorization& shown) {
  // Without users Basic is for a proxy in front, and must not make a call need a leader.
  if (!shown.is_basic || !client.context.has_users())
    return Result<std::string>(shown.is_basic ? "" : shown.text);
  const std::size_t colon = shown.text.find(':');
  if (colon == std::string::npos)
    return Result<std::string>(fail(Errc::kNotLoggedIn, "Basic credentials must be USER:PASSWORD in base64"));
  auto abandoned = when_login_abandoned(client).then([]() -> Result<Answer> { KJ_UNREACHABLE; });
  return ask(client.context, LogIn{shown.text.substr(0, colon), shown.text.substr(colon + 1), true},
             client.options())
      .exclusiveJoin(kj::mv(abandoned))
      .then([](Result<Answer> answer) -> Result<std::string> {
        if (answer) return std::get<IssuedToken>(*answer).text;
        if (answer.error().code == Errc::kAuthOff) return "";
        // What is unknown of the login is not unknown of the call.
        return fail(is_unknown(answer.error().code) ? Errc::kUnavailable : answer.error().code,
                    answer.error().message);
      });
}

bool verifies_password(std::string_view path) {
  return path == "/v1/auth/logIn" || path == "/v1/auth/changePassword" || path == "/v3/auth/authenticate" ||
         path == "/v3beta/auth/authenticate";
}

kj::Promise<void> when_login_abandoned(Client& client) {
  return client.gone.addBranch()
      .then([&client]() -> kj::Promise<void> {
        if (client.is_stopping) return kj::NEVER_DONE;
        return client.timer.afterDelay(kLoginTimeAfterDisconnect);
      })
      .then([]() -> kj::Promise<void> { return KJ_EXCEPTION(DISCONNECTED, "the client disconnected"); });
}

}  // namespace holdfast::rpc::http
