#include "rpc/protocols/http/transport/response.h"

#include <utility>

#include "rpc/protocols/http/transport/channel.h"
#include "rpc/protocols/http/transport/headers.h"

namespace holdfast::rpc::http {

kj::StringPtr reason_phrase(unsigned status) {
  switch (status) {
    case 200:
      return "OK";
    case 302:
      return "Found";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 408:
      return "Request Timeout";
    case 409:
      return "Conflict";
    case 410:
      return "Gone";
    case 413:
      return "Content Too Large";
    case 429:
      return "Too Many Requests";
    case 431:
      return "Request Header Fields Too Large";
    case 501:
      return "Not Implemented";
    case 503:
      return "Service Unavailable";
    case 504:
      return "Gateway Timeout";
    case 507:
      return "Insufficient Storage";
    default:
      return "Internal Server Error";
  }
}

kj::Promise<void> send_answer(Response& response, const kj::HttpHeaders& headers, unsigned status,
                              std::string body) {
  auto text = kj::heap<std::string>(std::move(body));
  auto out = response.send(status, reason_phrase(status), headers, text->size());
  auto sent = out->write(text->data(), text->size());
  return sent.attach(kj::mv(out), kj::mv(text));
}

kj::Promise<void> send_answer(Response& response, unsigned status, kj::StringPtr content_type,
                              std::string body) {
  return send_answer(response, content_headers(content_type), status, std::move(body));
}

kj::Own<kj::AsyncOutputStream> start_stream(Channel& channel, Response& response, kj::HttpHeaders headers) {
  // A proxy that compresses a stream holds back the events.
  headers.add("Cache-Control", "no-store, no-transform");
  // Without this header, nginx holds back the events until its buffer is full.
  headers.add("X-Accel-Buffering", "no");
  channel.start_waiting();
  return response.send(200, "OK", headers);
}

}  // namespace holdfast::rpc::http
