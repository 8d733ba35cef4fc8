#include "tests/rpc/etcd/grpc_client.h"

#include <charconv>
#include <utility>
#include <vector>

#include "base/check.h"

namespace holdfast::test {

namespace {

using rpc::etcd::Code;
using Status = rpc::etcd::Status;

constexpr std::int32_t kWindowBytes = 64 << 20;

}  // namespace

struct GrpcClient::Call {
  Answers answers;
  std::string incoming = {};
  std::optional<Code> code = {};
  std::string text = {};

  void on_header(std::string_view name, std::string_view value) {
    if (name == "grpc-message") text = value;
    if (name != "grpc-status") return;
    int number = 0;
    std::from_chars(value.data(), value.data() + value.size(), number);
    code = static_cast<Code>(number);
  }
  void on_data(std::string_view bytes) {
    incoming.append(bytes);
    std::size_t done = 0;
    while (incoming.size() - done >= bench::kGrpcPrefixBytes) {
      std::size_t length = 0;
      for (std::size_t i = 1; i < bench::kGrpcPrefixBytes; ++i) {
        length = length << 8 | static_cast<unsigned char>(incoming[done + i]);
      }
      if (incoming.size() - done < bench::kGrpcPrefixBytes + length) break;
      answers.message(std::string_view(incoming).substr(done + bench::kGrpcPrefixBytes, length));
      done += bench::kGrpcPrefixBytes + length;
    }
    incoming.erase(0, done);
  }
  void on_close(std::uint32_t error) {
    if (code) return answers.end({*code, text});
    answers.end(error == NGHTTP2_REFUSED_STREAM ? kNotTaken.status() : kLost.status());
  }
};

GrpcClient::GrpcClient(net::Socket socket) : session_(kWindowBytes), bytes_(std::move(socket), *this) {
  bytes_.write_soon();
}

GrpcClient::~GrpcClient() = default;

GrpcClient::Number GrpcClient::begin(std::string_view path, Answers answers, const Metadata& metadata) {
  const std::string milliseconds_left = std::to_string(metadata.timeout.count()) + "m";
  std::vector<nghttp2_nv> fields{bench::http2_field(":method", "POST"),
                                 bench::http2_field(":scheme", "http"),
                                 bench::http2_field(":path", path),
                                 bench::http2_field(":authority", "holdfast"),
                                 bench::http2_field("content-type", "application/grpc"),
                                 bench::http2_field("te", "trailers")};
  if (metadata.timeout.count() > 0) fields.push_back(bench::http2_field("grpc-timeout", milliseconds_left));
  if (metadata.needs_leader) fields.push_back(bench::http2_field("hasleader", "true"));
  auto* const stream = is_lost_ ? nullptr : session_.open(fields);
  if (!stream) {  // the server has said that it takes no more
    answers.end(kNotTaken.status());
    return --last_refused_;
  }
  stream->handler.answers = std::move(answers);
  bytes_.write_soon();
  return stream->id;
}

void GrpcClient::send(Number call, const Message& request) {
  const std::string message = request.SerializeAsString();
  send_bytes(call, bench::grpc_prefix(message.size()) + message);
}

void GrpcClient::send_bytes(Number call, std::string_view bytes) {
  session_.send(call, bytes, false);
  bytes_.write_soon();
}

void GrpcClient::end_requests(Number call) {
  session_.send(call, {}, true);
  bytes_.write_soon();
}

void GrpcClient::cancel(Number call) {
  if (!session_.detach(call)) return;
  session_.reset(call);
  bytes_.write_soon();
}

kj::Promise<Status> GrpcClient::ask(std::string_view path, const Message& request, Message& answer,
                                    const Metadata& metadata) {
  auto done = kj::newPromiseAndFulfiller<Status>();
  Answers answers;
  answers.message = [&answer](std::string_view bytes) {
    INVARIANT(answer.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())), "no such message");
  };
  answers.end = [fulfiller = kj::mv(done.fulfiller)](const Status& status) mutable {
    fulfiller->fulfill(Status(status));
  };
  const Number call = begin(path, std::move(answers), metadata);
  send(call, request);
  end_requests(call);
  return kj::mv(done.promise);
}

void GrpcClient::received(std::string_view bytes) {
  is_greeted_ = true;
  if (!session_.receive(bytes)) return lose();
  bytes_.write_soon();
}

void GrpcClient::fill(std::string& out) {
  constexpr std::size_t kWrittenAtOnce = 64 << 10;
  session_.fill(out, kWrittenAtOnce);
}

void GrpcClient::ended(const std::optional<Error>&) { lose(); }

void GrpcClient::lose() {
  is_lost_ = true;
  bytes_.set_reading(false);
  for (auto& [number, stream] : session_.detach_all()) stream.handler.answers.end(kLost.status());
}

}  // namespace holdfast::test
