#pragma once

#include <string>

#include "rpc/protocols/etcd/api/leases.pb.h"
#include "tests/rpc/etcd/watches.h"

namespace holdfast::test {

/// A store of several members, for recipes over keys.
struct QueueStore : KeyStore {
  QueueStore() : KeyStore(3) {}

  std::int64_t grant(std::int64_t id) {
    pb::LeaseGrantRequest request;
    request.set_ttl(60);
    request.set_id(id);
    return ask<pb::LeaseGrantResponse>(member(), "/etcdserverpb.Lease/LeaseGrant", request).id();
  }
  /// As a client does that runs the recipe by itself.
  void enter(const std::string& key, const std::string& value, std::int64_t lease) {
    pb::PutRequest request = put_request(key, value);
    request.set_lease(lease);
    put(request);
  }
  std::string keys(const std::string& name) { return text_of(get(prefix_request(name + "/"))); }
  /// Waits until there are these keys.
  bool has_keys(const std::string& name, const std::string& expected) {
    for (int turn = 0; turn < 1000; ++turn) {
      if (keys(name) == expected) return true;
      cluster.run_for(milliseconds(5));
    }
    UNSCOPED_INFO(keys(name));
    return false;
  }
};

}  // namespace holdfast::test
