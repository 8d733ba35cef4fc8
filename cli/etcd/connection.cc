#include "cli/etcd/connection.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <string>
#include <system_error>

#include "base/text.h"

namespace holdfast::cli::etcd {

namespace {

tl::unexpected<client::Error> connection_error(std::string message) {
  return tl::unexpected(client::Error{client::Errc::kUnavailable, std::move(message)});
}

std::error_code error_of_call(ssize_t result) {
  return result < 0 ? std::error_code(errno, std::system_category()) : std::error_code();
}

client::Result<void> await_socket(int socket, short events, milliseconds timeout) {
  pollfd waited{socket, events, 0};
  const int limit = static_cast<int>(std::min<milliseconds::rep>(timeout.count(), INT_MAX));
  int ready = 0;
  do {
    ready = ::poll(&waited, 1, limit);
  } while (ready < 0 && errno == EINTR);
  if (ready > 0) return {};
  return connection_error("no response within " + duration_text(timeout));
}

/// Repeats `step`, which returns an error code, while the step would block. `events` returns what to wait
/// for.
template <typename Step, typename Events>
client::Result<void> complete_step(int socket, milliseconds timeout, const Step& step, const Events& events) {
  while (true) {
    const std::error_code error = step();
    if (!error) return {};
    if (error != std::errc::operation_would_block) return connection_error(error.message());
    if (auto ready = await_socket(socket, events(), timeout); !ready) return ready;
  }
}

client::Result<void> connect_socket(int socket, const addrinfo& address, milliseconds timeout) {
  if (socket < 0 || (::connect(socket, address.ai_addr, address.ai_addrlen) != 0 && errno != EINPROGRESS))
    return connection_error(error_of_call(-1).message());
  if (auto ready = await_socket(socket, POLLOUT, timeout); !ready) return ready;
  int code = 0;
  socklen_t size = sizeof code;
  ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &code, &size);
  if (code != 0) return connection_error(std::system_category().message(code));
  const int enabled = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled);
  return {};
}

}  // namespace

Connection::~Connection() {
  if (tls_) tls_->end();
  if (socket_ >= 0) ::close(socket_);
}

client::Result<void> Connection::connect(const Endpoint& server, milliseconds timeout) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int code = ::getaddrinfo(server.host.c_str(), std::to_string(server.port).c_str(), &hints, &found);
  if (code != 0) return connection_error(::gai_strerror(code));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> addresses(found, ::freeaddrinfo);
  client::Result<void> connected;
  for (const addrinfo* address = found; address != nullptr; address = address->ai_next) {
    if (socket_ >= 0) ::close(socket_);
    socket_ = ::socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    connected = connect_socket(socket_, *address, timeout);
    if (connected) break;
  }
  return connected;
}

client::Result<void> Connection::open(const Endpoint& server, tls::Credentials* credentials,
                                      milliseconds timeout) {
  if (auto connected = connect(server, timeout); !connected || credentials == nullptr) return connected;
  // etcd serves HTTP/1.1 to a client that does not offer HTTP/2 in the handshake.
  constexpr std::array<unsigned char, 3> kProtocols{2, 'h', '2'};
  SSL_CTX_set_alpn_protos(&credentials->context({}), kProtocols.data(), kProtocols.size());
  tls_ = std::make_unique<tls::Session>(*credentials, Instant{}, socket_, server.host);
  const auto step = [this] {
    std::error_code error;
    tls_->shake_hands(error);
    return error;
  };
  const auto events = [this]() -> short { return tls_->wants_to_write() ? POLLOUT : POLLIN; };
  if (auto done = complete_step(socket_, timeout, step, events); !done)
    return connection_error("the TLS handshake failed: " + done.error().message);
  return {};
}

client::Result<void> Connection::write(std::string_view bytes, milliseconds timeout) {
  const auto step = [&] {
    std::error_code error;
    if (tls_) {
      tls_->encrypt(std::as_bytes(std::span(bytes)), error);
      bytes = {};
      if (!error) tls_->flush(error);
    }
    while (!bytes.empty() && !error) {
      const ssize_t count = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      error = error_of_call(count);
      if (!error) bytes.remove_prefix(static_cast<std::size_t>(count));
    }
    return error;
  };
  return complete_step(socket_, timeout, step, []() -> short { return POLLOUT; });
}

client::Result<std::size_t> Connection::read(std::span<char> space, milliseconds timeout) {
  std::size_t received = 0;
  const auto step = [&] {
    std::error_code error;
    if (tls_) {
      received = tls_->read(std::as_writable_bytes(space), error);
      return error;
    }
    const ssize_t count = ::recv(socket_, space.data(), space.size(), 0);
    if (count > 0) received = static_cast<std::size_t>(count);
    return error_of_call(count);
  };
  if (auto done = complete_step(socket_, timeout, step, []() -> short { return POLLIN; }); !done)
    return tl::unexpected(done.error());
  if (received == 0) return connection_error("the server closed the connection");
  return received;
}

}  // namespace holdfast::cli::etcd
