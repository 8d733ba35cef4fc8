#include "server/datagram_socket.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "net/resolve.h"

namespace holdfast::server {
namespace {

// Then everything else on the loop has its turn.
constexpr int kDatagramsPerTurn = 32;

/// What recvmsg() and sendmsg() take: one buffer, the other side, and room for the local address.
struct DatagramHeader {
  DatagramHeader(const char* bytes, std::size_t size, const sockaddr* remote, std::size_t remote_size)
      : buffer{const_cast<char*>(bytes), size} {
    message.msg_name = const_cast<sockaddr*>(remote);
    message.msg_namelen = static_cast<socklen_t>(remote_size);
    message.msg_iov = &buffer;
    message.msg_iovlen = 1;
    message.msg_control = control.data();
    message.msg_controllen = control.size();
  }

  template <typename Info>
  Info info() const {
    Info read{};
    const cmsghdr* const first = CMSG_FIRSTHDR(&message);
    if (first != nullptr && first->cmsg_len == CMSG_LEN(sizeof(Info)))
      std::memcpy(&read, CMSG_DATA(first), sizeof(Info));
    return read;
  }

  template <typename Info>
  void set_info(int level, int type, const Info& written) {
    cmsghdr first{};
    first.cmsg_len = CMSG_LEN(sizeof(Info));
    first.cmsg_level = level;
    first.cmsg_type = type;
    std::memcpy(control.data(), &first, sizeof(first));
    std::memcpy(control.data() + CMSG_LEN(0), &written, sizeof(Info));
    message.msg_controllen = CMSG_SPACE(sizeof(Info));
  }

  iovec buffer = {};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(in6_pktinfo))> control = {};
  msghdr message = {};
};

}  // namespace

Result<std::unique_ptr<DatagramSocket>> DatagramSocket::open(net::EventLoop& loop, const Endpoint& endpoint,
                                                             std::size_t max_bytes, Received received) {
  const std::string failure = "cannot listen on " + endpoint.to_string() + " for UDP: ";
  const auto resolved = net::resolve_to_listen(endpoint);
  if (!resolved) return fail(Errc::kUnavailable, failure + resolved.error().message);
  const asio::ip::udp::endpoint local(resolved->address(), resolved->port());

  std::unique_ptr<DatagramSocket> opened(new DatagramSocket(loop, max_bytes, std::move(received)));
  asio::ip::udp::socket& socket = opened->socket_;
  asio::error_code error;
  socket.open(local.protocol(), error);
  const bool is_ipv4 = local.address().is_v4();
  const int on = 1;
  if (!error && ::setsockopt(socket.native_handle(), is_ipv4 ? IPPROTO_IP : IPPROTO_IPV6,
                             is_ipv4 ? IP_PKTINFO : IPV6_RECVPKTINFO, &on, sizeof(on)) != 0) {
    error.assign(errno, asio::system_category());
  }
  if (!error) socket.bind(local, error);
  if (error) return fail(Errc::kUnavailable, failure + net::reason_of(error));
  opened->wait();
  return opened;
}

DatagramSocket::DatagramSocket(net::EventLoop& loop, std::size_t max_bytes, Received received)
    : loop_(loop), socket_(loop.io()), buffer_(max_bytes, '\0'), received_(std::move(received)) {}

void DatagramSocket::wait() {
  socket_.async_wait(asio::socket_base::wait_read, lifetime_.guard([this](asio::error_code) {
    int taken = 0;
    while (taken < kDatagramsPerTurn && receive()) ++taken;
    loop_.at_end_of_turn(lifetime_.guard([this] { wait(); }));
  }));
}

bool DatagramSocket::receive() {
  Path path;
  DatagramHeader header(buffer_.data(), buffer_.size(), path.remote.data(), path.remote.capacity());
  const ssize_t size = ::recvmsg(socket_.native_handle(), &header.message, MSG_DONTWAIT);
  if (size < 0) return false;
  if (path.remote.address().is_v4()) {
    path.local = asio::ip::address_v4(ntohl(header.info<in_pktinfo>().ipi_spec_dst.s_addr));
  } else {
    path.local = asio::ip::address_v6(std::to_array(header.info<in6_pktinfo>().ipi6_addr.s6_addr));
  }
  received_({buffer_.data(), static_cast<std::size_t>(size)}, path);
  return true;
}

void DatagramSocket::reply(std::string_view bytes, const Path& path) {
  DatagramHeader header(bytes.data(), bytes.size(), path.remote.data(), path.remote.size());
  if (path.local.is_v4()) {
    in_pktinfo info{};
    info.ipi_spec_dst.s_addr = htonl(path.local.to_v4().to_uint());
    header.set_info(IPPROTO_IP, IP_PKTINFO, info);
  } else {
    in6_pktinfo info{};
    std::memcpy(&info.ipi6_addr, path.local.to_v6().to_bytes().data(), sizeof(info.ipi6_addr));
    header.set_info(IPPROTO_IPV6, IPV6_PKTINFO, info);
  }
  static_cast<void>(::sendmsg(socket_.native_handle(), &header.message, MSG_DONTWAIT));
}

}  // namespace holdfast::server
