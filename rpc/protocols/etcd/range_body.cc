#include "rpc/protocols/etcd/range_body.h"

#include <utility>

#include "rpc/protocols/etcd/key_encoding.h"

namespace holdfast::rpc::etcd {
namespace {

constexpr std::size_t kAppendedAtOnce = 64 * 1024;

}  // namespace

RangeBody::RangeBody(const ::etcdserverpb::RangeResponse& rest, std::vector<config::KeyValue> keys,
                     bool keys_only)
    : head_(rest.SerializeAsString()), keys_(std::move(keys)), keys_only_(keys_only), bytes_(head_.size()) {
  for (const config::KeyValue& key : keys_) bytes_ += key_field_bytes(key, keys_only_);
}

void RangeBody::append_to(std::string& out) {
  const std::size_t enough = out.size() + kAppendedAtOnce;
  out.append(std::exchange(head_, {}));
  for (; next_ < keys_.size() && out.size() < enough; ++next_) {
    const config::KeyValue key = std::move(keys_[next_]);
    append_key_field(::etcdserverpb::RangeResponse::kKvsFieldNumber, key, keys_only_, out);
  }
}

}  // namespace holdfast::rpc::etcd
