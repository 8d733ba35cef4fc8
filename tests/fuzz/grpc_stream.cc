#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/api/watch.pb.h"
#include "tests/fuzz/server_under_fire.h"
#include "tests/fuzz/targets.h"
#include "tests/rpc/etcd/http2_frames.h"

namespace holdfast::fuzz {

namespace http2 = test::http2;

/// What follows the preface: without it nothing is looked at.
void grpc_stream(std::string_view bytes) {
  ServerUnderFire::standing().take(net::Protocol::kHttp2, std::string(http2::kPreface).append(bytes));
}

std::vector<std::string> grpc_stream_seeds() {
  ::etcdserverpb::PutRequest put;
  put.set_key("k");
  put.set_value("v");
  ::etcdserverpb::RangeRequest range;
  range.set_key("k");
  range.set_range_end("l");
  ::etcdserverpb::WatchRequest watch;
  watch.mutable_create_request()->set_key("k");
  watch.mutable_create_request()->set_start_revision(1);
  const std::string hello = http2::hello().substr(http2::kPreface.size());
  const std::string write = http2::request(1, "/etcdserverpb.KV/Put", put.SerializeAsString());
  const std::string read = http2::request(3, "/etcdserverpb.KV/Range", range.SerializeAsString());
  const std::string follow =
      http2::call(5, "/etcdserverpb.Watch/Watch") +
      http2::frame(http2::Type::kData, 0, 5, http2::message(watch.SerializeAsString()));
  const std::string reset = http2::frame(http2::Type::kResetStream, 0, 5, http2::number(8, 4));
  const std::string ping = http2::frame(http2::Type::kPing, 0, 0, "holdfast");
  const std::string leave = http2::frame(http2::Type::kGoAway, 0, 0, http2::number(0, 8));
  return {hello + write + read, hello + write + follow + ping + read, hello + follow + write + reset + leave,
          hello + http2::request(1, "/etcdserverpb.KV/None", "x") + ping,
          hello + http2::call(1, "/etcdserverpb.KV/Put") +
              http2::frame(http2::Type::kData, http2::kEndStream, 1, http2::message("half", 1000))};
}

}  // namespace holdfast::fuzz
