#include "bench/run.h"

#include <kj/exception.h>
#include <kj/time.h>

#include "bench/library.h"
#include "bench/runs.h"
#include "net/event_loop.h"

namespace holdfast::bench {
namespace {

kj::Promise<void> report_progress(net::EventLoop& loop, Recorder& recorder) {
  return loop.timer().afterDelay(100 * kj::MILLISECONDS).then([&loop, &recorder] {
    recorder.tick(loop.now());
    return report_progress(loop, recorder);
  });
}

void run_raw(const Load& load, Recorder& recorder) {
  net::EventLoop loop;
  const auto reports = report_progress(loop, recorder).eagerlyEvaluate(nullptr);
  switch (load.op) {
    case Op::kPut:
    case Op::kGet:
    case Op::kMixed:
      return run_keys(loop, load, recorder);
    case Op::kWatch:
      return run_watch(loop, load, recorder);
    case Op::kChurn:
      return run_churn(loop, load, recorder);
    case Op::kDiscovery:
      return run_discovery(loop, load, recorder);
    case Op::kFleet:
      return run_fleet(loop, load, recorder);
    case Op::kConnect:
      return run_connect(loop, load, recorder);
    case Op::kFailover:
      return run_failover(loop, load, recorder);
    case Op::kLock:
    case Op::kContended:
    case Op::kLease:
    case Op::kKeepAlive:
      return run_calls(loop, load, recorder);
  }
}

}  // namespace

Result<Summary> run(const Load& load, Recorder::OnProgress on_progress) {
  if (load.passive) on_progress = [](const Progress&) {};  // The run prints its own status.
  Recorder recorder(std::move(on_progress));
  try {
    if (load.library) {
      if (auto done = run_library(load, recorder); !done) return std::unexpected(done.error());
    } else {
      const auto logged_in = with_token(load);
      if (!logged_in) return std::unexpected(logged_in.error());
      run_raw(*logged_in, recorder);
    }
    return std::move(recorder.summary());
  } catch (const kj::Exception& exception) {
    return fail(Errc::kUnavailable, exception.getDescription().cStr());
  }
}

bool has_failed(const Load& load, const Summary& summary) {
  const bool errors_expected = load.op == Op::kFailover && summary.count > 0;
  return !summary.failure.empty() || (summary.errors > 0 && !errors_expected);
}

}  // namespace holdfast::bench
