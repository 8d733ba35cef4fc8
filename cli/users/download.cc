#include "cli/users/download.h"

#include <kj/compat/http.h>
#include <kj/debug.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/http.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <climits>
#include <ctime>
#include <expected>
#include <memory>

#include "base/text.h"
#include "cli/input_file.h"

namespace holdfast::cli {

namespace {

struct Release {
  void operator()(char* text) const { OPENSSL_free(text); }
  void operator()(BIO* bio) const { BIO_free_all(bio); }
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
};
template <typename T>
using Owned = std::unique_ptr<T, Release>;

struct Target {
  std::string host;  ///< without brackets
  std::string port;
  std::string path;  ///< with the query
  Owned<SSL_CTX> tls = {};
};

/// OpenSSL's queue of errors, from the cause to the consequences.
std::string openssl_errors() {
  std::vector<std::string> errors;
  const char* data = nullptr;
  int flags = 0;
  while (const auto error = ERR_get_error_all(nullptr, nullptr, nullptr, &data, &flags)) {
    const char* const reason = ERR_reason_error_string(error);
    std::string text = reason != nullptr ? reason : "";
    if ((flags & ERR_TXT_STRING) != 0 && *data != '\0')
      text += (text.empty() ? "" : ": ") + abbreviated(data);
    if (!text.empty() && std::ranges::count(errors, text) == 0) errors.push_back(std::move(text));
  }
  return errors.empty() ? "the connection ended early" : joined(errors, "; ");
}

client::Result<Target> parse_target(const std::string& url, const DownloadOptions& options) {
  int is_tls = 0;
  char* host = nullptr;
  char* port = nullptr;
  char* path = nullptr;
  const bool is_valid =
      (url.starts_with("https://") || url.starts_with("http://")) &&
      std::ranges::none_of(url, [](unsigned char letter) { return letter <= ' '; }) &&
      OSSL_HTTP_parse_url(url.c_str(), &is_tls, nullptr, &host, &port, nullptr, &path, nullptr, nullptr) == 1;
  if (!is_valid)
    return invalid(abbreviated(url) + " is not an https URL; to read the keys from a file, pass --keys FILE");
  Target target{Owned<char>(host).get(), Owned<char>(port).get(), Owned<char>(path).get()};
  if (target.host.starts_with('[')) target.host = target.host.substr(1, target.host.size() - 2);
  if (is_tls == 0) {
    if (target.host == "localhost" || target.host == "127.0.0.1" || target.host == "::1") return target;
    return invalid(
        abbreviated(url) +
        " does not use TLS, so anyone on the network could replace the keys; use https, or --keys FILE");
  }
  target.tls.reset(SSL_CTX_new(TLS_client_method()));
  SSL_CTX_set_verify(target.tls.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_options(target.tls.get(),
                      SSL_OP_IGNORE_UNEXPECTED_EOF);  // a truncated JSON object does not parse
  const int loaded = options.ca_file.empty()
                         ? SSL_CTX_set_default_verify_paths(target.tls.get())
                         : SSL_CTX_load_verify_file(target.tls.get(), options.ca_file.c_str());
  if (loaded != 1)
    return invalid("cannot read CA certificates from " + options.ca_file + ": " + openssl_errors());
  return target;
}

std::string host_in_url(const Target& target) {
  return target.host.find(':') == std::string::npos ? target.host : '[' + target.host + ']';
}

/// Returns: null after an error. The TLS handshake follows with the first write.
Owned<BIO> open_connection(const Target& target, int timeout_seconds) {
  const std::string host = host_in_url(target);
  std::string address = host + ':' + target.port;
  const char* const proxy = target.tls ? OSSL_HTTP_adapt_proxy(nullptr, nullptr, host.c_str(), 1) : nullptr;
  if (proxy != nullptr) {
    char* proxy_host = nullptr;
    char* proxy_port = nullptr;
    if (OSSL_HTTP_parse_url(proxy, nullptr, nullptr, &proxy_host, &proxy_port, nullptr, nullptr, nullptr,
                            nullptr) != 1)
      return nullptr;
    address = std::string(Owned<char>(proxy_host).get()) + ':' + Owned<char>(proxy_port).get();
  }
  Owned<BIO> connection(BIO_new_connect(address.c_str()));
  if (!connection || BIO_do_connect_retry(connection.get(), timeout_seconds, /*nap_milliseconds=*/100) != 1)
    return nullptr;
  if (!target.tls) return connection;
  if (proxy != nullptr && OSSL_HTTP_proxy_connect(connection.get(), host.c_str(), target.port.c_str(),
                                                  nullptr, nullptr, timeout_seconds, nullptr, nullptr) != 1)
    return nullptr;
  Owned<BIO> secured(BIO_new_ssl(target.tls.get(), 1));
  SSL* session = nullptr;
  if (!secured || BIO_ctrl(secured.get(), BIO_C_GET_SSL, 0, &session) != 1) return nullptr;
  X509_VERIFY_PARAM* const expected = SSL_get0_param(session);
  ERR_set_mark();
  const bool is_address = X509_VERIFY_PARAM_set1_ip_asc(expected, target.host.c_str()) == 1;
  ERR_pop_to_mark();
  std::string name = target.host;
  if (!is_address &&
      (X509_VERIFY_PARAM_set1_host(expected, name.c_str(), 0) != 1 ||
       SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data()) != 1))
    return nullptr;
  BIO_push(secured.get(), connection.release());
  return secured;
}

/// Lets KJ's HTTP client use a connection of OpenSSL. OpenSSL's own client only speaks HTTP/1.0, which some
/// gateways reject. Every operation blocks until it completes or the deadline passes.
class BlockingStream final : public kj::AsyncIoStream {
 public:
  BlockingStream(BIO& connection, std::time_t deadline) : connection_(connection), deadline_(deadline) {}

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t min_bytes, std::size_t max_bytes) override {
    std::size_t total = 0;
    std::size_t count = 1;
    for (; total < min_bytes && count > 0; total += count)
      count = transfer([&] {
        return BIO_read(&connection_, static_cast<char*>(buffer) + total, chunk(max_bytes - total));
      });
    return total;
  }
  kj::Promise<void> write(const void* buffer, std::size_t size) override {
    for (std::size_t total = 0; total < size;) {
      const std::size_t count = transfer([&] {
        return BIO_write(&connection_, static_cast<const char*>(buffer) + total, chunk(size - total));
      });
      if (count == 0) fail_with(openssl_errors());
      total += count;
    }
    return kj::READY_NOW;
  }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override {
    for (const auto piece : pieces) static_cast<void>(write(piece.begin(), piece.size()));
    return kj::READY_NOW;
  }
  kj::Promise<void> whenWriteDisconnected() override { return kj::NEVER_DONE; }
  void shutdownWrite() override {}

  /// The first failure, which KJ may report as another one. Empty: there was none.
  const std::string& failure() const { return failure_; }

 private:
  static int chunk(std::size_t bytes) { return static_cast<int>(std::min<std::size_t>(bytes, INT_MAX)); }

  [[noreturn]] void fail_with(const std::string& cause) {
    if (failure_.empty()) failure_ = cause;
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the download failed"));
  }

  /// Returns: 0 if the connection has ended.
  std::size_t transfer(const auto& operation) {
    if (!failure_.empty()) fail_with(failure_);
    while (std::time(nullptr) <= deadline_) {
      const int count = operation();
      if (count > 0) return static_cast<std::size_t>(count);
      if (BIO_test_flags(&connection_, BIO_FLAGS_SHOULD_RETRY) == 0) return 0;
      if (BIO_wait(&connection_, deadline_, /*nap_milliseconds=*/100) <= 0) break;
    }
    fail_with("no complete response in time; raise --timeout");
  }

  BIO& connection_;
  std::time_t deadline_;
  std::string failure_;
};

/// Throws kj::Exception if the connection or the protocol fails.
std::expected<std::string, std::string> get(BlockingStream& stream, const Target& target,
                                            const DownloadOptions& options) {
  kj::EventLoop loop;
  kj::WaitScope waiting(loop);
  const kj::HttpHeaderTable table;
  kj::HttpHeaders headers(table);
  const bool has_default_port = target.port == (target.tls ? "443" : "80");
  headers.set(kj::HttpHeaderId::HOST,
              kj::str(host_in_url(target).c_str(), has_default_port ? "" : (':' + target.port).c_str()));
  headers.add("User-Agent", "holdfast/" HOLDFAST_VERSION);
  headers.add("Accept", "application/json, */*");
  if (!options.bearer_token.empty())
    headers.add("Authorization", kj::str("Bearer ", options.bearer_token.c_str()));
  auto client = kj::newHttpClient(table, stream);
  auto response = client->request(kj::HttpMethod::GET, target.path.c_str(), headers).response.wait(waiting);
  const unsigned status = response.statusCode;
  if (status != 200) {
    const char* const advice = status / 100 == 3
                                   ? "redirections are not followed, so pass the final URL as --keys"
                               : status == 401 || status == 403 ? "check --issuer-token-file"
                                                                : "check --url, or pass --keys";
    return std::unexpected("the server responded with status " + std::to_string(status) + "; " + advice);
  }
  std::string text(options.max_bytes + 1, '\0');
  text.resize(response.body->tryRead(text.data(), text.size(), text.size()).wait(waiting));
  if (text.size() > options.max_bytes)
    return std::unexpected("the response is larger than " + size_text(options.max_bytes));
  return text;
}

}  // namespace

client::Result<std::string> download(const std::string& url, const DownloadOptions& options) {
  const auto target = parse_target(url, options);
  if (!target) return tl::unexpected(target.error());
  if (std::ranges::any_of(options.bearer_token,
                          [](unsigned char letter) { return letter <= ' ' || letter > '~'; }))
    return invalid("the file of --issuer-token-file must contain only the token");
  const auto failure = [&url](const std::string& cause) {
    const char* const advice = cause.find("verify failed") != std::string::npos ? "; check --issuer-ca" : "";
    return tl::unexpected(client::Error{client::Errc::kUnavailable,
                                        "cannot download " + abbreviated(url, 512) + ": " + cause + advice});
  };
  const std::time_t deadline = std::time(nullptr) + options.timeout.count() + 1;
  const Owned<BIO> connection = open_connection(*target, static_cast<int>(options.timeout.count()));
  if (!connection) return failure(openssl_errors());
  BlockingStream stream(*connection, deadline);
  try {
    auto body = get(stream, *target, options);
    if (!body) return failure(body.error());
    return *std::move(body);
  } catch (const kj::Exception&) {
    return failure(stream.failure().empty() ? "the response is incomplete, or not HTTP" : stream.failure());
  }
}

}  // namespace holdfast::cli
