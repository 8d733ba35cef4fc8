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

Result<node::MemberReport> report_in(Result<Decoded> response) {
  if (!response && response.error().code == Errc::kUnknown)
    return fail(Errc::kUnknown, "it accepts connections, but does not respond");
  if (!response) return fail(response.error());
  if (const auto* const refusal = std::get_if<Refusal>(&*response)) return fail(error_of_refusal(*refusal));
  if (auto* const report = std::get_if<node::MemberReport>(&*response)) return std::move(*report);
  return fail(Errc::kUnavailable, "it did not respond with a report");
}

}  // namespace

Inquiry::Inquiry(Context& context, const Endpoint& endpoint, node::MemberReport self, Done done)
    : dialler_(context, {.max_frame_bytes = kMaxReportBytes}) {
  self.founders.clear();  // A Hello must be small.
  // No member has the expected ID 0, so an older version refuses this Hello without any other effect.
  Hello hello{kProtocolVersion, self.cluster, self.member, MemberId(), self.name, {}};
  hello.inquiry = std::move(self);
  dialler_.dial(
      endpoint, [hello] { return hello; },
      [this, done = std::move(done)](Result<Decoded> response) mutable {
        dialler_.close();
        done(report_in(std::move(response)));
      });
}

}  // namespace holdfast::peer
