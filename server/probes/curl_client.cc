#include "server/probes/curl_client.h"

#include <curl/curl.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <span>
#include <system_error>
#include <utility>

#include "base/endpoint.h"
#include "base/letter_case.h"
#include "base/text.h"
#include "net/resolve.h"

namespace holdfast::server {

namespace {

// A body is read and discarded up to this size, so that the target does not see a reset connection.
constexpr std::size_t kMaxReadBytes = 64 << 10;
constexpr std::size_t kMaxGrpcBodyBytes = 64;
constexpr long kReceiveBufferBytes = 4096;

template <typename Bytes>
IpAddress address_from(const Bytes& bytes) {
  return IpAddress::from_bytes({reinterpret_cast<const std::uint8_t*>(&bytes), sizeof(bytes)});
}

bool is_same_address(const curl_sockaddr& actual, const IpAddress& address, std::uint16_t port) {
  const void* const bytes = &actual.addr;
  if (actual.family == AF_INET) {
    const auto& v4 = *static_cast<const sockaddr_in*>(bytes);
    return address_from(v4.sin_addr) == address && ntohs(v4.sin_port) == port;
  }
  if (actual.family != AF_INET6) return false;
  const auto& v6 = *static_cast<const sockaddr_in6*>(bytes);
  return address_from(v6.sin6_addr) == address && ntohs(v6.sin6_port) == port;
}

}  // namespace

class CurlClient::CurlTransfer final : public Transfer {
 public:
  CurlTransfer(CurlClient& client, Request request, Callback<void(Response)> done)
      : client_(client), request_(std::move(request)), done_(std::move(done)) {}
  CurlTransfer(const CurlTransfer&) = delete;
  CurlTransfer& operator=(const CurlTransfer&) = delete;

  ~CurlTransfer() override {
    if (is_added_) curl_multi_remove_handle(client_.multi_, handle_);
    curl_easy_cleanup(handle_);
    curl_slist_free_all(headers_);
    curl_slist_free_all(connect_to_);
  }

  bool start() {
    if (handle_ == nullptr) return false;
    configure_connection();
    configure_request();
    is_added_ = is_configured_ && curl_multi_add_handle(client_.multi_, handle_) == CURLM_OK;
    return is_added_;
  }

  /// Runs the callback, which may destroy this transfer.
  void finish(CURLcode code) {
    curl_easy_getinfo(handle_, CURLINFO_RESPONSE_CODE, &response_.status);
    // The status decides an HTTP check, even if the body is too long or never ends.
    const bool is_http = request_.method == Method::kGet || request_.method == Method::kHead;
    const bool has_head = is_http && response_.status >= 200 && has_all_headers_;
    if (code != CURLE_OK && !has_head) describe_failure(code);
    // curl reports success if the connection closes between two headers.
    if (is_http && !has_head && response_.status != 0 && response_.failure != Failure::kLocal) {
      response_.failure = Failure::kInvalidResponse;
      response_.error = "the headers of the response are incomplete or too long";
    }
    std::exchange(done_, {})(std::move(response_));
  }

 private:
  template <typename Value>
  void set(CURLoption option, Value value) {
    is_configured_ = curl_easy_setopt(handle_, option, value) == CURLE_OK && is_configured_;
  }

  void append(curl_slist*& list, const std::string& line) {
    curl_slist* const longer = curl_slist_append(list, line.c_str());
    is_configured_ = longer != nullptr && is_configured_;
    if (longer != nullptr) list = longer;
  }

  void configure_connection() {
    set(CURLOPT_PRIVATE, this);
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_ERRORBUFFER, error_.data());
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_PROXY, "");
    append(connect_to_, "::" + Endpoint{request_.address.to_string(), request_.port}.to_string());
    set(CURLOPT_CONNECT_TO, connect_to_);
    set(CURLOPT_OPENSOCKETFUNCTION, &open_socket);
    set(CURLOPT_OPENSOCKETDATA, this);
    set(CURLOPT_DNS_CACHE_TIMEOUT, 0L);  // curl scans its whole cache after every transfer
    set(CURLOPT_FRESH_CONNECT, 1L);
    set(CURLOPT_FORBID_REUSE, 1L);
    set(CURLOPT_BUFFERSIZE, kReceiveBufferBytes);
    // Zero would mean no limit.
    set(CURLOPT_CONNECTTIMEOUT_MS, std::max<long>(1, request_.connect_timeout.count()));
    set(CURLOPT_TIMEOUT_MS, std::max<long>(1, request_.timeout.count()));
    // With a CA directory, curl parses the CA file again for every connection.
    set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    if (!client_.ca_file_.empty()) set(CURLOPT_CAINFO, client_.ca_file_.c_str());
    if (request_.skips_verify) {
      set(CURLOPT_CAINFO, static_cast<const char*>(nullptr));
      set(CURLOPT_SSL_VERIFYPEER, 0L);
      set(CURLOPT_SSL_VERIFYHOST, 0L);
    }
  }

  void configure_request() {
    set(CURLOPT_URL, request_.url.c_str());
    set(CURLOPT_USERAGENT, "Consul Health Check");  // applications filter their access logs by this name
    for (const std::string& header : request_.headers) append(headers_, header);
    set(CURLOPT_HTTPHEADER, headers_);
    set(CURLOPT_HEADERFUNCTION, &receive_header);
    set(CURLOPT_HEADERDATA, this);
    set(CURLOPT_WRITEFUNCTION, &receive_body);
    set(CURLOPT_WRITEDATA, this);
    if (request_.method == Method::kConnectOnly) set(CURLOPT_CONNECT_ONLY, 1L);
    if (request_.method == Method::kHead) set(CURLOPT_NOBODY, 1L);
    if (request_.method != Method::kGrpc) return set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    const bool uses_tls = request_.url.starts_with("https:");
    set(CURLOPT_HTTP_VERSION, long{uses_tls ? CURL_HTTP_VERSION_2TLS : CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE});
    set(CURLOPT_POSTFIELDSIZE, static_cast<long>(request_.body.size()));
    set(CURLOPT_POSTFIELDS, request_.body.data());
  }

  void describe_failure(CURLcode code) {
    long system_error = 0;
    curl_easy_getinfo(handle_, CURLINFO_OS_ERRNO, &system_error);
    const bool is_silent = code == CURLE_COULDNT_CONNECT || code == CURLE_OPERATION_TIMEDOUT ||
                           code == CURLE_GOT_NOTHING || code == CURLE_SEND_ERROR || code == CURLE_RECV_ERROR;
    // A TLS alert, such as a demand for a client certificate, is a receive error without a system error.
    const bool is_alert =
        code == CURLE_RECV_ERROR && std::string_view(error_.data()).find("alert") != std::string_view::npos;
    response_.failure =
        is_silent && !is_alert && response_.status == 0 ? Failure::kNoResponse : Failure::kInvalidResponse;
    if (is_out_of_sockets_ || code == CURLE_OUT_OF_MEMORY) response_.failure = Failure::kLocal;

    // Only the details of TLS errors are used. Other details can contain timings or parts of the response.
    if (code == CURLE_OPERATION_TIMEDOUT) {
      response_.error = "timed out";
    } else if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CONNECT_ERROR || is_alert) {
      response_.error = error_[0] != '\0' ? error_.data() : curl_easy_strerror(code);
    } else if (is_silent && system_error != 0) {
      response_.error = net::reason_of({static_cast<int>(system_error), asio::system_category()});
    } else if (code == CURLE_UNSUPPORTED_PROTOCOL) {
      response_.error = "the response is not HTTP";
    } else {
      response_.error = curl_easy_strerror(code);
    }
  }

  /// Guarantees that curl connects only to the address that the caller has approved.
  static curl_socket_t open_socket(void* self, curlsocktype, curl_sockaddr* address) {
    auto& transfer = *static_cast<CurlTransfer*>(self);
    if (!is_same_address(*address, transfer.request_.address, transfer.request_.port)) return CURL_SOCKET_BAD;
    const int socket = ::socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
    transfer.is_out_of_sockets_ = socket < 0 && errno != EAFNOSUPPORT;
    return socket;
  }

  /// Also receives the trailers.
  static std::size_t receive_header(char* data, std::size_t, std::size_t size, void* self) {
    auto& transfer = *static_cast<CurlTransfer*>(self);
    Response& response = transfer.response_;
    const std::string_view line = trimmed({data, size});
    const std::size_t colon = line.find(':');
    if (line.empty()) transfer.has_all_headers_ = true;
    if (line.starts_with("HTTP/")) {
      transfer.has_all_headers_ = false;  // an interim response may have come first
      const std::size_t reason = line.find(' ', line.find(' ') + 1);
      response.reason = reason == std::string_view::npos ? "" : line.substr(reason + 1);
    } else if (colon != std::string_view::npos) {
      const std::string name = lower_case(line.substr(0, colon));
      if (name == "location") response.location = trimmed(line.substr(colon + 1));
      if (name == "grpc-status") response.grpc_status = trimmed(line.substr(colon + 1));
    }
    return transfer.count_received(size);
  }

  static std::size_t receive_body(char* data, std::size_t, std::size_t size, void* self) {
    auto& transfer = *static_cast<CurlTransfer*>(self);
    std::string& body = transfer.response_.body;
    if (transfer.request_.method == Method::kGrpc)
      body.append(data, std::min(size, kMaxGrpcBodyBytes - body.size()));
    return transfer.count_received(size);
  }

  /// Returns: `size`, or zero to abort the transfer.
  std::size_t count_received(std::size_t size) {
    received_bytes_ += size;
    return received_bytes_ <= kMaxReadBytes ? size : 0;
  }

  CurlClient& client_;
  const Request request_;
  Callback<void(Response)> done_;
  CURL* const handle_ = curl_easy_init();
  curl_slist* headers_ = nullptr;
  curl_slist* connect_to_ = nullptr;
  bool is_configured_ = true;
  bool is_added_ = false;
  bool is_out_of_sockets_ = false;
  bool has_all_headers_ = false;
  std::size_t received_bytes_ = 0;
  std::array<char, CURL_ERROR_SIZE> error_ = {};
  Response response_;
};

CurlClient::CurlClient(net::EventLoop& loop, std::string ca_file)
    : ca_file_(std::move(ca_file)),
      is_initialized_(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK),
      sockets_(loop.io()),
      timer_(loop) {}

std::unique_ptr<CurlClient> CurlClient::open(net::EventLoop& loop, std::string ca_file) {
  std::unique_ptr<CurlClient> client(new CurlClient(loop, std::move(ca_file)));
  if (client->is_initialized_) client->multi_ = curl_multi_init();
  if (client->multi_ == nullptr) return nullptr;
  const int epoll = ::epoll_create1(EPOLL_CLOEXEC);
  if (epoll < 0) return nullptr;
  client->sockets_.assign(epoll);
  curl_multi_setopt(client->multi_, CURLMOPT_PIPELINING, long{CURLPIPE_NOTHING});
  curl_multi_setopt(client->multi_, CURLMOPT_SOCKETFUNCTION, &watch_socket);
  curl_multi_setopt(client->multi_, CURLMOPT_SOCKETDATA, client.get());
  curl_multi_setopt(client->multi_, CURLMOPT_TIMERFUNCTION, &set_timer);
  curl_multi_setopt(client->multi_, CURLMOPT_TIMERDATA, client.get());
  client->wait_for_sockets();
  return client;
}

CurlClient::~CurlClient() {
  if (multi_ != nullptr) curl_multi_cleanup(multi_);
  if (is_initialized_) curl_global_cleanup();
}

std::unique_ptr<CurlClient::Transfer> CurlClient::send(Request request, Callback<void(Response)> done) {
  auto transfer = std::make_unique<CurlTransfer>(*this, std::move(request), std::move(done));
  if (!transfer->start()) return nullptr;
  return transfer;
}

/// A socket that cannot be watched makes its transfer time out. Returning an error would abort all transfers.
int CurlClient::watch_socket(void*, int socket, int what, void* self, void*) {
  const int epoll = static_cast<CurlClient*>(self)->sockets_.native_handle();
  epoll_event event{};
  event.data.fd = socket;
  if ((what & CURL_POLL_IN) != 0) event.events |= EPOLLIN;
  if ((what & CURL_POLL_OUT) != 0) event.events |= EPOLLOUT;
  if (what == CURL_POLL_REMOVE) {
    ::epoll_ctl(epoll, EPOLL_CTL_DEL, socket, nullptr);
  } else if (::epoll_ctl(epoll, EPOLL_CTL_MOD, socket, &event) != 0) {
    ::epoll_ctl(epoll, EPOLL_CTL_ADD, socket, &event);
  }
  return 0;
}

int CurlClient::set_timer(void*, long delay_ms, void* self) {
  auto& client = *static_cast<CurlClient*>(self);
  if (delay_ms < 0) {
    client.timer_.cancel();
  } else {
    client.timer_.set_after(milliseconds(delay_ms), [&client] { client.advance(CURL_SOCKET_TIMEOUT, 0); });
  }
  return 0;
}

void CurlClient::wait_for_sockets() {
  sockets_.async_wait(
      asio::posix::descriptor_base::wait_read, lifetime_.guard([this](const asio::error_code&) {
        std::array<epoll_event, 128> events = {};
        const int count =
            ::epoll_wait(sockets_.native_handle(), events.data(), static_cast<int>(events.size()), 0);
        for (const epoll_event& event :
             std::span(events).first(static_cast<std::size_t>(std::max(count, 0)))) {
          advance(event.data.fd, ((event.events & (EPOLLIN | EPOLLHUP)) != 0 ? CURL_CSELECT_IN : 0) |
                                     ((event.events & EPOLLOUT) != 0 ? CURL_CSELECT_OUT : 0));
        }
        wait_for_sockets();
      }));
}

void CurlClient::advance(int socket, int events) {
  int count = 0;
  curl_multi_socket_action(multi_, socket, events, &count);
  while (const CURLMsg* const message = curl_multi_info_read(multi_, &count)) {
    char* transfer = nullptr;
    curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &transfer);
    reinterpret_cast<CurlTransfer*>(transfer)->finish(message->data.result);
  }
  // curl does not call set_timer() again if its timer fired slightly early and the deadline is unchanged.
  long delay_ms = -1;
  if (socket == CURL_SOCKET_TIMEOUT && curl_multi_timeout(multi_, &delay_ms) == CURLM_OK)
    set_timer(multi_, delay_ms, this);
}

}  // namespace holdfast::server
