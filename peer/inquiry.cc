#include "peer/inquiry.h"

#include <utility>
#include <variant>

namespace holdfast::peer {
namespace {

// A report can contain two lists of members.
constexpr std::size_t kMaxReportBytes = 64 * limits::kKiB;

Error error_of_refusal(const Refusal& refusal) {
  if (refusal.reason == RefusalReason::kEncryption) return {Errc::kUnavailable, refusal.explanation};
  if (refusal.reason == RefusalReason::kWrongCluster)
    return {Errc::kHistoryChanged, "it belongs to another cluster, and runs a version before 0.5.0"};
  return {Errc::kNotEnabled, "it runs a version before 0.5.0"};
}

}  // namespace

Inquiry::Inquiry(Context& context, const Endpoint& endpoint, node::MemberReport self, Done done)
    : context_(context), self_(std::move(self)), done_(std::move(done)) {
  self_.founders.clear();  // A Hello must be small.
  connector_.emplace(
      context_.loop, endpoint, context_.timing.connect_timeout,
      [this](Result<net::Socket> socket) { on_dialled(std::move(socket)); }, context_.encryption);
}

void Inquiry::on_dialled(Result<net::Socket> socket) {
  connector_.reset();
  if (!socket) return finish(fail(Errc::kUnavailable, socket.error().message));
  net::FramedStreamOptions options;
  options.max_frame_bytes = kMaxReportBytes;
  stream_.emplace(std::move(*socket), options);
  // No member has the expected ID 0, so an older version refuses this Hello without any other effect.
  Hello hello{kProtocolVersion, self_.cluster, self_.member, MemberId(), self_.name, {}};
  hello.inquiry = self_;
  static_cast<void>(
      stream_->send(encode(secret_.greet(std::move(hello)))));  // a failure shows in the next read
  stream_->when_readable([this] { on_frame(); });
  deadline_.set_after(context_.timing.handshake_timeout, [this] {
    finish(fail(Errc::kUnknown, "it accepts connections, but does not respond"));
  });
}

void Inquiry::on_frame() {
  const auto unavailable = [this](const std::string& reason) { finish(fail(Errc::kUnavailable, reason)); };
  const auto frame = stream_->take();
  if (!frame) return unavailable(frame.error().message);
  if (!*frame) return unavailable("it closed the connection");
  auto decoded = decode(**frame);
  if (!decoded) return unavailable(decoded.error().message);
  const auto proof = secret_.as_dialling(*decoded);
  if (!proof) return unavailable(proof.error().message);
  if (*proof) {
    static_cast<void>(stream_->send(encode(**proof)));
    return stream_->when_readable([this] { on_frame(); });
  }
  if (const auto* const refusal = std::get_if<Refusal>(&*decoded))
    return finish(fail(error_of_refusal(*refusal)));
  auto* const report = std::get_if<node::MemberReport>(&*decoded);
  if (report == nullptr) return unavailable("it did not respond with a report");
  finish(std::move(*report));
}

void Inquiry::finish(Result<node::MemberReport> report) {
  deadline_.cancel();
  stream_.reset();
  std::exchange(done_, {})(std::move(report));
}

}  // namespace holdfast::peer
