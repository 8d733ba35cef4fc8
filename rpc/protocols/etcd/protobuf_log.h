#pragma once

#include <google/protobuf/message.h>

#if GOOGLE_PROTOBUF_VERSION >= 4022000
#include <absl/log/globals.h>
#endif

namespace holdfast::rpc::etcd {

/// A client is told that its request cannot be parsed. Protobuf would also write that to the member's stderr.
inline void silence_protobuf() {
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  absl::SetMinLogLevel(absl::LogSeverityAtLeast::kFatal);
#else
  static const google::protobuf::LogSilencer silencer;
#endif
}

}  // namespace holdfast::rpc::etcd
