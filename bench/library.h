#pragma once

#include "base/result.h"
#include "bench/load.h"
#include "bench/recorder.h"

namespace holdfast::bench {

/// Calls in flight, each of which needs a thread.
constexpr std::size_t kMaxLibraryThreads = 256;

/// put, get, mixed, lock and contended.
bool is_library_op(Op op);

/// Logs in for raw calls, if the load has a user and no token. Errors: kUnavailable.
Result<Load> with_token(Load load);

/// Runs a load through the public client library, as a program with `load.in_flight` threads and one Client
/// does. Errors: kUnavailable if the cluster cannot be reached at the start.
Result<void> run_library(const Load& load, Recorder& recorder);

}  // namespace holdfast::bench
