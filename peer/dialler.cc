#include "peer/dialler.h"

#include <utility>

namespace holdfast::peer {

void Dialler::dial(const Endpoint& endpoint, Callback<Hello()> hello, Done done) {
  close();
  done_ = std::move(done);
  auto connected = [this, hello = std::move(hello)](Result<net::Socket> socket) mutable {
    connector_.reset();
    socket ? greet(std::move(*socket), hello()) : finish(fail(socket.error()));
  };
  connector_.emplace(context_.loop, endpoint, context_.timing.connect_timeout, std::move(connected),
                     context_.encryption);
}

void Dialler::close() {
  deadline_.cancel();
  connector_.reset();
  stream_.reset();
}

void Dialler::greet(net::Socket socket, Hello hello) {
  socket.set_stall_timeout(context_.timing.stall_timeout);
  stream_.emplace(std::move(socket), options_);
  deadline_.set_input_timeout(context_.timing.handshake_timeout,
                              [this] { finish(fail(Errc::kUnknown, "the handshake timed out")); });
  exchange(encode(secret_.greet(std::move(hello))));
}

void Dialler::exchange(Frame frame) {
  const auto sent = stream_->send(std::move(frame));
  if (!sent) return finish(fail(Errc::kUnavailable, sent.error().message));
  stream_->when_readable([this] { on_response(); });
}

void Dialler::on_response() {
  const auto frame = stream_->take();
  if (!frame) return finish(fail(Error{Errc::kUnavailable, frame.error().message, {}, frame.error().reason}));
  if (!*frame) return finish(fail(Errc::kUnavailable, "the peer closed the connection during the handshake"));
  auto decoded = decode_greeting(**frame);
  if (!decoded) return finish(fail(Errc::kUnavailable, decoded.error().message));
  const auto proof = secret_.as_dialling(*decoded);
  if (!proof) return finish(Refusal{RefusalReason::kEncryption, proof.error().message});
  *proof ? exchange(encode(**proof)) : finish(std::move(decoded));
}

std::optional<Result<Decoded>> Dialler::decode_next(MemberId member) {
  const auto frame = stream_->take();
  if (frame && !*frame) return std::nullopt;
  return context_.decode_from(member, frame);
}

void Dialler::finish(Result<Decoded> response) {
  deadline_.cancel();
  std::exchange(done_, {})(std::move(response));
}

}  // namespace holdfast::peer
