#pragma once

#include "bench/load.h"
#include "bench/recorder.h"
#include "net/event_loop.h"

/// One function for each kind of raw load: it sets up what it needs, starts the recorder and runs the load.
/// Errors: a kj exception if the set-up fails; later errors are recorded.
namespace holdfast::bench {

/// put, get, mixed.
void run_keys(net::EventLoop& loop, const Load& load, Recorder& recorder);
/// lock, contended, lease, keepalive, churn.
void run_calls(net::EventLoop& loop, const Load& load, Recorder& recorder);
/// churn beside instances that are kept alive, or only keeping these alive.
void run_churn(net::EventLoop& loop, const Load& load, Recorder& recorder);
/// An operation is one change received by one watcher.
void run_watch(net::EventLoop& loop, const Load& load, Recorder& recorder);
/// An operation is one change of a service, until all watchers received it.
void run_discovery(net::EventLoop& loop, const Load& load, Recorder& recorder);
/// An operation is one change of a setting, until all instances have received it.
void run_fleet(net::EventLoop& loop, const Load& load, Recorder& recorder);
/// An operation is a connection with one call.
void run_connect(net::EventLoop& loop, const Load& load, Recorder& recorder);
/// Writes through all members while one of them is killed or stopped.
void run_failover(net::EventLoop& loop, const Load& load, Recorder& recorder);

}  // namespace holdfast::bench
