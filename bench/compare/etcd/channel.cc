#include "bench/compare/etcd/channel.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <limits>
#include <stdexcept>
#include <utility>

namespace holdfast::bench::etcd {
namespace {

// The server need not wait for permission to send.
constexpr std::int32_t kWindowBytes = std::numeric_limits<std::int32_t>::max();

int connect_to(const Endpoint& endpoint) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(endpoint.port);
  const int descriptor = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (inet_pton(AF_INET, endpoint.host.c_str(), &address.sin_addr) != 1 ||
      connect(descriptor, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) {
    close(descriptor);
    throw std::runtime_error("cannot connect to " + endpoint.to_string());
  }
  const int yes = 1;
  setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  return descriptor;
}

nghttp2_nv header(std::string_view name, std::string_view value) {
  return http2_field(name, value, NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE);
}

}  // namespace

struct Channel::Call {
  std::string answer;
  std::string status = "missing";
  std::string status_message;
  OnAnswer on_answer;

  void on_header(std::string_view name, std::string_view value) {
    if (name == "grpc-status") status = value;
    if (name == "grpc-message") status_message = value;
  }
  void on_data(std::string_view bytes) { answer.append(bytes); }
  void on_close(std::uint32_t) const {
    if (status != "0") return on_answer("gRPC status " + status + ": " + status_message, {});
    const std::size_t length = answer.size() - std::min(answer.size(), kGrpcPrefixBytes);
    if (answer.compare(0, kGrpcPrefixBytes, grpc_prefix(length)) != 0)
      return on_answer("the response is not a single gRPC message", {});
    on_answer({}, std::string_view(answer).substr(kGrpcPrefixBytes));
  }
};

Channel::Channel(const Endpoint& endpoint)
    : authority_(endpoint.to_string()), socket_(connect_to(endpoint)), session_(kWindowBytes) {}

Channel::~Channel() { close(socket_); }

void Channel::call(std::string_view method, std::string_view message, OnAnswer on_answer) {
  const std::array<nghttp2_nv, 6> headers{header(":method", "POST"),
                                          header(":scheme", "http"),
                                          header(":path", method),
                                          header(":authority", authority_),
                                          header("content-type", "application/grpc"),
                                          header("te", "trailers")};
  auto* const stream = session_.open(headers);
  if (!stream) throw std::runtime_error("the connection to " + authority_ + " allows no more calls");
  stream->body = std::move(grpc_prefix(message.size()).append(message));
  stream->is_body_complete = true;
  stream->handler.on_answer = std::move(on_answer);
}

void Channel::flush() {
  session_.fill(outgoing_);
  std::string_view rest = outgoing_;
  while (!rest.empty()) {
    const ssize_t sent = send(socket_, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EINTR) throw std::runtime_error("the connection to " + authority_ + " was lost");
    rest.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(sent, 0)));
  }
  outgoing_.clear();
}

void Channel::receive() {
  std::array<char, 64 * 1024> buffer;
  const ssize_t length = recv(socket_, buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (length < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (length <= 0 || !session_.receive({buffer.data(), static_cast<std::size_t>(length)}))
    throw std::runtime_error("the connection to " + authority_ + " was lost");
}

}  // namespace holdfast::bench::etcd
