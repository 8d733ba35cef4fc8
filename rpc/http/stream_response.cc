#include "rpc/http/stream_response.h"

namespace holdfast::rpc::http {

kj::Own<kj::AsyncOutputStream> start_stream(Client& client, kj::HttpService::Response& response,
                                            kj::StringPtr content_type) {
  kj::HttpHeaders headers(client.headers);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, content_type);
  return start_stream(client, response, kj::mv(headers));
}

kj::Own<kj::AsyncOutputStream> start_stream(Client& client, kj::HttpService::Response& response,
                                            kj::HttpHeaders headers) {
  headers.add("Cache-Control", "no-store");
  // Without this header, nginx holds back the events until its buffer is full.
  headers.add("X-Accel-Buffering", "no");
  client.start_waiting();
  return response.send(200, "OK", headers);
}

}  // namespace holdfast::rpc::http
