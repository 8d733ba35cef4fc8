#pragma once

#include <kj/compat/http.h>
#include <kj/function.h>

#include "rpc/http/handlers.h"

namespace holdfast::rpc::http {

/// Whether the request is a WebSocket handshake. Only HTTP/1.1 has such requests.
bool is_websocket_handshake(const Client& client, const HttpRequest& request);

/// The messages that form the body of a request.
enum class WebSocketBody { kFirstMessage, kAllMessages };

/// Serves one request. The arguments outlive the promise.
using WebSocketService = kj::Function<kj::Promise<void>(kj::AsyncInputStream& body, Response& response)>;

/// Completes the handshake and runs `service` over the WebSocket. The service reads the client's messages as
/// a request body, with a newline after each message. Each line of its response becomes a text message. The
/// status and headers of the response are dropped. The WebSocket closes when the service is done, and the
/// service is cancelled when the client closes the WebSocket.
kj::Promise<void> serve_websocket(Client& client, const HttpRequest& request, Response& response,
                                  WebSocketBody body, WebSocketService service);

}  // namespace holdfast::rpc::http
