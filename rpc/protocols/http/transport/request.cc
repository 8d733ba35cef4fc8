#include "rpc/protocols/http/transport/request.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "rpc/protocols/http/transport/url.h"

namespace holdfast::rpc::http {

void HttpRequest::finish_head(std::string_view target, const Service& service) {
  address_ = normal_address(target);
  path = path_of(address_);
  query = query_of(address_);
  expects_continue_ = has_expect_continue(headers);
  is_message_stream_ = service.is_message_stream(path);
}

kj::Promise<std::size_t> HttpRequest::tryRead(void* buffer, std::size_t least, std::size_t most) {
  constexpr kj::Duration kBodyTime = 60 * kj::SECONDS;
  if (std::exchange(expects_continue_, false)) send_continue();
  if (complete_body || is_message_stream_) return read_content(buffer, least, most);
  if (!deadline_) deadline_.emplace(timer_, kBodyTime);
  auto late = deadline_->when_expired(timer_).then([this]() -> kj::Promise<std::size_t> {
    is_late_ = true;
    return kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__,
                         kj::heapString("the request took too long to arrive"));
  });
  return read_content(buffer, least, most).exclusiveJoin(kj::mv(late));
}

unsigned HttpRequest::failure_status(const kj::Exception& exception) const {
  if (is_late_) return 408;
  if (exception.getType() == kj::Exception::Type::OVERLOADED) return 503;
  return exception.getType() == kj::Exception::Type::UNIMPLEMENTED ? 501 : 500;
}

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

}  // namespace holdfast::rpc::http
