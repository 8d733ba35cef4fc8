#pragma once

#include <string_view>

namespace holdfast::rpc::http {

/// `path`: "/v3/kv/range". Returns: that of gRPC, "/etcdserverpb.KV/Range"; empty if there is none.
std::string_view grpc_path(std::string_view path);

/// Its request is a stream of messages, which has no end of its own.
bool takes_stream(std::string_view path);

/// Whether the path names a method that can change the cluster, whatever the request contains.
bool can_write(std::string_view path);

}  // namespace holdfast::rpc::http
