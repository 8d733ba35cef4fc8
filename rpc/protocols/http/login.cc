#include "rpc/protocols/http/login.h"

#include <kj/debug.h>
#include <strings.h>

#include "base/text.h"
#include "rpc/protocols/capnp/api_call.h"
#include "rpc/protocols/http/transport/headers.h"

namespace holdfast::rpc::http {
namespace {

/// Not zero, because a client that has closed only its sending side still reads the response.
constexpr kj::Duration kTimeAfterDisconnect = 1 * kj::SECONDS;

}  // namespace

std::optional<std::string_view> subprotocol_token(const kj::HttpHeaders& headers) {
  constexpr std::string_view kScheme = "Bearer,";
  if (!headers.isWebSocket()) return std::nullopt;
  const std::string_view offered = find_header(headers, "Sec-WebSocket-Protocol").value_or("");
  if (!offered.starts_with(kScheme)) return std::nullopt;
  return trimmed(offered.substr(kScheme.size()));
}

Authorization read_authorization(const kj::HttpHeaders& headers, const LoginPolicy& policy) {
  const auto token = subprotocol_token(headers);
  if (token && policy.accepts_token) return {.text = std::string(*token)};
  const std::string_view header = find_header(headers, "Authorization").value_or("");
  const std::string_view value = trimmed(header);
  const std::string text(value.substr(value.rfind(' ') + 1));
  Authorization credentials{.is_basic = strncasecmp(header.data(), "Basic ", 6) == 0};
  if (!(credentials.is_basic ? policy.accepts_basic : policy.accepts_token)) return {};
  if (!credentials.is_basic) {
    credentials.text = text;
  } else if (!read_base64(text, credentials.text)) {
    credentials.text.clear();
  }
  return credentials;
}

std::optional<std::string> token_without_login(const Client& client) {
  if (!client.credentials.is_basic) return client.credentials.text;
  // Without users, Basic credentials are meant for a proxy, and must not make a call depend on a leader.
  if (!client.context.has_users()) return std::string();
  return std::nullopt;
}

kj::Promise<Result<std::string>> token_of(Client& client) {
  if (auto token = token_without_login(client)) return Result<std::string>(*std::move(token));
  const std::string& text = client.credentials.text;
  const std::size_t colon = text.find(':');
  if (colon == std::string::npos)
    return Result<std::string>(fail(Errc::kNotLoggedIn, "Basic credentials must be USER:PASSWORD in base64"));
  auto abandoned = when_abandoned(client).then([]() -> Result<Answer> { KJ_UNREACHABLE; });
  return ask(client.context, LogIn{text.substr(0, colon), text.substr(colon + 1), true}, client.options())
      .exclusiveJoin(kj::mv(abandoned))
      .then([](Result<Answer> answer) -> Result<std::string> {
        if (answer) return std::get<IssuedToken>(*answer).text;
        if (answer.error().code == Errc::kAuthOff) return "";
        // What is unknown of the login is not unknown of the call.
        return fail(is_unknown(answer.error().code) ? Errc::kUnavailable : answer.error().code,
                    answer.error().message);
      });
}

kj::Promise<void> when_abandoned(Client& client) {
  return client.channel.when_closing()
      .then([&client]() -> kj::Promise<void> {
        if (client.channel.is_stopping()) return kj::NEVER_DONE;
        return client.channel.timer.afterDelay(kTimeAfterDisconnect);
      })
      .then([]() -> kj::Promise<void> { return KJ_EXCEPTION(DISCONNECTED, "the client disconnected"); });
}

}  // namespace holdfast::rpc::http
