#pragma once

#include <kj/async.h>

#include <cstdint>
#include <string>
#include <utility>

#include "client/cpp/link/engine.h"

namespace holdfast::sdk {

/// The result of the newest validation of the cluster's settings.
struct Verdict {
  std::uint64_t revision = 0;
  bool is_rejected = false;
  friend bool operator==(const Verdict&, const Verdict&) = default;
};

/// Reports the verdicts of one open watch. Ref: docs/internals/client-protocol.md#reporting-a-rejection
/// Thread: the I/O thread.
class RejectionReporter {
 public:
  RejectionReporter(Engine& engine, std::string watch_id) : engine_(engine), watch_id_(std::move(watch_id)) {}

  void update(Verdict verdict);

 private:
  kj::Promise<void> send();

  Engine& engine_;
  const std::string watch_id_;
  Verdict wanted_;
  Verdict reported_;
  bool may_be_listed_ = false;  // as rejecting
  bool is_sending_ = false;
  kj::Promise<void> sending_ = nullptr;
};

}  // namespace holdfast::sdk
