#include "cli/etcd/etcd_client.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "cli/etcd/protobuf.h"
#include "cli/quoted_text.h"

// The field numbers are those of rpc/protocols/etcd/api/*.proto.
namespace holdfast::cli::etcd {

namespace {

constexpr std::uint64_t kEtcdPageBytes = std::uint64_t{4} << 20;
constexpr std::uint64_t kEtcdPageKeys = 20'000;
// etcd's defaults are --max-txn-ops=128 and --max-request-bytes=1572864.
constexpr std::size_t kEtcdTransactionKeys = 128;
constexpr std::size_t kEtcdTransactionBytes = std::size_t{1} << 20;

/// As the start of a range it is the first possible key, and as the end it means "no end".
std::string zero_key() { return {'\0'}; }

std::string end_of_prefix(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (prefix.empty()) return zero_key();
  prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
  return prefix;
}

/// A JWT contains the revision of etcd's users and roles, so any change to them outdates the token.
bool needs_new_token(const GrpcResponse& response) {
  return response.code == kGrpcUnauthenticated || response.error.ends_with("revision of auth store is old");
}

std::string advice_for(const std::string& error) {
  const auto has = [&error](const char* text) { return error.find(text) != std::string::npos; };
  if (has("user name is empty") || has("permission denied"))
    return "; use --etcd-user or --etcd-cert to name a user who can access all these keys";
  if (has("has been compacted")) return "; stop the programs that use etcd, and run the command again";
  if (has("too many operations")) return "; start etcd with a --max-txn-ops of at least 128";
  if (has("request is too large") || has("larger than max")) return "; raise etcd's --max-request-bytes";
  if (has("database space exceeded")) return "; raise etcd's --quota-backend-bytes, and disarm the alarm";
  return "";
}

}  // namespace

EtcdClient::EtcdClient(EtcdSettings settings)
    : settings_(std::move(settings)),
      channel_(connection_, settings_.server.to_string(), settings_.credentials != nullptr) {}

std::string EtcdClient::name() const { return "etcd at " + settings_.server.to_string(); }

tl::unexpected<client::Error> EtcdClient::malformed() const {
  return tl::unexpected(client::Error{client::Errc::kInternal, name() + " sent a malformed response"});
}

tl::unexpected<client::Error> EtcdClient::rejected(const GrpcResponse& response) const {
  const bool is_outage = response.code == kGrpcUnavailable || response.code == kGrpcDeadlineExceeded;
  return tl::unexpected(
      client::Error{is_outage ? client::Errc::kUnavailable : client::Errc::kInvalidArgument,
                    name() + ": " + abbreviated(response.error, 256) + advice_for(response.error)});
}

client::Result<void> EtcdClient::open() {
  auto opened = connection_.open(settings_.server, settings_.credentials.get(), settings_.connect_timeout);
  if (!opened) {
    return tl::unexpected(client::Error{client::Errc::kUnavailable,
                                        "cannot connect to " + name() + ": " + opened.error().message});
  }
  return settings_.user.empty() ? opened : log_in();
}

client::Result<void> EtcdClient::log_in() {
  token_.clear();
  const auto response =
      call_once("Auth/Authenticate", bytes_field(1, settings_.user) + bytes_field(2, settings_.password));
  if (!response) return tl::unexpected(response.error());
  if (response->error.ends_with("authentication is not enabled")) return {};
  if (response->code != kGrpcOk) return rejected(*response);
  const auto message = ProtobufMessage::parse(response->message);
  if (!message) return malformed();
  token_ = message->bytes(2);
  return {};
}

client::Result<GrpcResponse> EtcdClient::call_once(const std::string& method, std::string_view request) {
  auto response = channel_.call("/etcdserverpb." + method, request, token_, settings_.call_timeout);
  if (response) {
    has_responded_ = true;
    return response;
  }
  std::string message = name() + ": " + response.error().message;
  if (!has_responded_) {
    message += settings_.credentials ? "; check the URL, --etcd-cert and --etcd-key"
                                     : "; check the URL, which must start with https:// if etcd uses TLS";
  }
  return tl::unexpected(client::Error{client::Errc::kUnavailable, std::move(message)});
}

client::Result<GrpcResponse> EtcdClient::call(const std::string& method, std::string_view request) {
  auto response = call_once(method, request);
  if (response && needs_new_token(*response) && !token_.empty()) {
    if (auto renewed = log_in(); !renewed) return tl::unexpected(renewed.error());
    response = call_once(method, request);
  }
  if (response && response->code != kGrpcOk) return rejected(*response);
  return response;
}

EtcdCursor::EtcdCursor(EtcdClient& client, const std::string& prefix)
    : client_(client), from_(prefix.empty() ? zero_key() : prefix), end_(end_of_prefix(prefix)) {}

client::Result<const client::KeyValue*> EtcdCursor::current() {
  while (index_ == page_.size() && has_more_) {
    if (auto read = read_page(); !read) return tl::unexpected(read.error());
  }
  const client::KeyValue* const entry = index_ < page_.size() ? &page_[index_] : nullptr;
  return entry;
}

/// Leaves the page empty if the response was too large, and lowers the limit for the next attempt.
client::Result<void> EtcdCursor::read_page() {
  page_.clear();
  index_ = 0;
  const std::uint64_t asked = limit_;
  const auto response = client_.call("KV/Range", bytes_field(1, from_) + bytes_field(2, end_) +
                                                     number_field(3, asked) + number_field(4, revision_));
  if (!response) return tl::unexpected(response.error());
  limit_ = std::clamp<std::uint64_t>(asked * kEtcdPageBytes / response->bytes, 1,
                                     std::min(asked * 4, kEtcdPageKeys));
  if (response->bytes > kMaxGrpcResponseBytes) {
    if (asked > 1) return {};
    return tl::unexpected(client::Error{client::Errc::kLimitExceeded,
                                        client_.name() + " has a value above the limit of 32 MiB"});
  }
  const auto range = ProtobufMessage::parse(response->message);
  const auto header = range ? ProtobufMessage::parse(range->bytes(1)) : std::nullopt;
  if (!range || !header) return client_.malformed();
  if (revision_ == 0) {
    cluster_id_ = header->number(1);
    revision_ = header->number(3);
    count_ = range->number(4);
  }
  for (const std::string_view bytes : range->repeated(2)) {
    const auto fields = ProtobufMessage::parse(bytes);
    if (!fields || fields->bytes(1) < from_) return client_.malformed();
    client::KeyValue& entry = page_.emplace_back();
    entry.key = fields->bytes(1);
    entry.mod_revision = fields->number(3);
    entry.value = fields->bytes(5);
    entry.lease = {fields->number(6)};
    from_ = entry.key + zero_key();
  }
  has_more_ = range->number(3) != 0;
  if (has_more_ && page_.empty()) return client_.malformed();
  return {};
}

client::Result<void> EtcdWriter::put(const client::KeyValue& entry) {
  std::string request = bytes_field(1, entry.key) + bytes_field(2, entry.value);
  if (puts_.size() == kEtcdTransactionKeys || bytes_ + request.size() > kEtcdTransactionBytes) {
    if (auto flushed = flush(); !flushed) return flushed;
  }
  if (puts_.empty()) first_key_ = entry.key;
  bytes_ += request.size();
  puts_.push_back(std::move(request));
  return {};
}

client::Result<void> EtcdWriter::flush() {
  if (puts_.empty()) return {};
  std::string transaction;
  for (const std::string& put : puts_) transaction += bytes_field(2, bytes_field(2, put));
  // The largest value that etcd accepts in a put does not fit into a transaction.
  const auto response =
      puts_.size() == 1 ? client_.call("KV/Put", puts_.front()) : client_.call("KV/Txn", transaction);
  if (!response) {
    const std::string keys = puts_.size() == 1 ? "" : "the keys from ";
    return tl::unexpected(client::Error{
        response.error().code,
        "cannot write " + keys + printable_excerpt(first_key_) + ": " + response.error().message});
  }
  written_ += puts_.size();
  puts_.clear();
  bytes_ = 0;
  return {};
}

}  // namespace holdfast::cli::etcd
