#pragma once

#include <kj/compat/http.h>
#include <kj/function.h>

#include <cstddef>
#include <string_view>

#include "rpc/protocols/http/transport/channel.h"
#include "rpc/protocols/http/transport/request.h"

namespace holdfast::rpc::http {

/// Whether the request is a WebSocket handshake. Only HTTP/1.1 has such requests.
bool is_websocket_handshake(Channel& channel, const HttpRequest& request);
/// Why the handshake must be rejected. Empty if the handshake is valid. Requires: is_websocket_handshake().
std::string_view websocket_handshake_problem(Channel& channel, const HttpRequest& request);

/// The messages that form the body of a request.
enum class WebSocketBody { kFirstMessage, kAllMessages };

/// Serves one request. The arguments outlive the promise.
using WebSocketService = kj::Function<kj::Promise<void>(kj::AsyncInputStream& body, Response& response)>;

/// Completes a valid handshake with `headers`, and runs `service` over the WebSocket. The service reads the
/// client's messages as a request body, with a newline after each message. Each line of its response becomes
/// a text message. The status and headers of the response are dropped. The WebSocket closes when the service
/// is done, and the service is cancelled when the client closes the WebSocket.
kj::Promise<void> serve_websocket(Channel& channel, Response& response, const kj::HttpHeaders& headers,
                                  std::size_t max_message_bytes, WebSocketBody body,
                                  WebSocketService service);

}  // namespace holdfast::rpc::http
