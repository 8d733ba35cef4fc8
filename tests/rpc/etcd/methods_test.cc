#include "rpc/protocols/etcd/method.h"
#include "tests/catch.h"

namespace holdfast::rpc::etcd {

TEST_CASE("what this version does not know is told as gRPC's own servers tell it") {
  CHECK(etcd::unknown_method("/etcdserverpb.None/Range").message == "unknown service etcdserverpb.None");
  CHECK(etcd::unknown_method("no path").code == Code::kUnimplemented);
  CHECK(find_method("/etcdserverpb.KV/None") == nullptr);
}

}  // namespace holdfast::rpc::etcd
