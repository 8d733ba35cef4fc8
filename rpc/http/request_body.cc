#include "rpc/http/request_body.h"

#include <algorithm>
#include <cstdint>

namespace holdfast::rpc::http {

kj::Promise<bool> read_body(kj::AsyncInputStream& in, std::string& out, std::size_t most) {
  const std::size_t before = out.size();
  // A watch keeps its request's buffer, so the buffer is no larger than needed.
  const std::size_t piece =
      std::min<std::uint64_t>(in.tryGetLength().orDefault(kBodyPieceBytes), kBodyPieceBytes - 1) + 1;
  out.resize(std::min(before + piece, most + 1));
  return in.tryRead(out.data() + before, 1, out.size() - before)
      .then([&in, &out, most, before](std::size_t read) -> kj::Promise<bool> {
        out.resize(before + read);
        if (read == 0) return true;
        if (out.size() > most) return false;
        return read_body(in, out, most);
      });
}

Error body_too_large(std::size_t most) {
  // Terraform and OpenTofu look for "too large", and then split their state into several keys.
  return {Errc::kLimitExceeded, "the request is too large: the limit is " + std::to_string(most) + " bytes"};
}

}  // namespace holdfast::rpc::http
