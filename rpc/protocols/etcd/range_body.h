#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "config/key_value.h"
#include "rpc/protocols/etcd/api/keys.pb.h"

namespace holdfast::rpc::etcd {

/// A RangeResponse that is encoded while it is sent: its size is known at the beginning, its values are
/// copied when there is room for them.
class RangeBody {
 public:
  /// `rest`: all of it but the keys.
  RangeBody(const ::etcdserverpb::RangeResponse& rest, std::vector<config::KeyValue> keys, bool keys_only);

  std::size_t bytes() const { return bytes_; }
  bool is_done() const { return head_.empty() && next_ == keys_.size(); }
  /// Appends what follows, some ten KiB or one key.
  void append_to(std::string& out);

 private:
  std::string head_;  // until it is appended
  std::vector<config::KeyValue> keys_;
  const bool keys_only_;
  std::size_t bytes_;
  std::size_t next_ = 0;
};

}  // namespace holdfast::rpc::etcd
