#include "client/cpp/settings/rejection_reporter.h"

#include <kj/timer.h>

#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"
#include "schema/fields.h"

namespace holdfast::sdk {

namespace {

constexpr milliseconds kPauseAfterReport{250};
constexpr milliseconds kPauseAfterFailedReport{2000};

}  // namespace

void RejectionReporter::update(Verdict verdict) {
  wanted_ = verdict;
  if (!is_sending_) sending_ = send().eagerlyEvaluate([](kj::Exception&&) {});
}

kj::Promise<void> RejectionReporter::send() {
  is_sending_ = wanted_ != reported_ && (wanted_.is_rejected || may_be_listed_);
  if (!is_sending_) return kj::READY_NOW;
  may_be_listed_ = true;
  const auto ask = [id = watch_id_, verdict = wanted_](const Attempt& attempt) {
    auto request = attempt.link.config().reportValidationRequest();
    attempt.fill(request.initCall());
    request.setWatchId(as_text(id));
    request.setRevision(verdict.revision);
    request.setRejected(verdict.is_rejected);
    return ask_for_outcome<bool>(kj::mv(request), [](auto) { return true; });
  };
  return engine_.caller()
      .call<bool>({"report a validation", session::Repeat::kRead, engine_.call_deadline()}, ask)
      .then([this, verdict = wanted_](const Result<bool>& done) {
        const bool is_final = done || done.error().code == Errc::kInvalidArgument;
        reported_ = is_final ? verdict : Verdict();
        may_be_listed_ = !is_final || verdict.is_rejected;
        return engine_.loop().timer().afterDelay(
            delay(is_final ? kPauseAfterReport : kPauseAfterFailedReport));
      })
      .then([this] { return send(); });
}

}  // namespace holdfast::sdk
