#pragma once

#include <kj/async.h>

#include <cstdint>
#include <string>

#include "base/result.h"
#include "client/cpp/link/engine.h"
#include "client/cpp/runtime.h"
#include "client/cpp/session/retry.h"
#include "holdfast/client.h"
#include "schema/api.capnp.h"

namespace holdfast::sdk {

/// A backup that a member has made for this client, and keeps until this is destroyed. Thread: the I/O
/// thread.
class BackupTransfer final : public Task {
 public:
  BackupTransfer(Engine& engine, std::uint64_t number, client::BackupOptions options);

  /// Has a member make it, which takes as long as it takes; the call timeout bounds reaching one, and how
  /// long that one may be silent. If it fails, the task is discarded.
  kj::Promise<Result<client::BackupInfo>> begin();
  /// Requires: begin() succeeded. Several may be under way. Errors: kUnavailable.
  kj::Promise<Result<std::string>> read(std::uint64_t offset, std::uint32_t bytes);
  void close() override {}

 private:
  using Begun = Result<client::BackupInfo>;

  kj::Promise<Begun> ask(kj::Own<Link> link);
  kj::Promise<Begun> settle(Link& link, Begun begun, Instant sent_at);

  Engine& engine_;
  const std::uint64_t number_;
  const client::BackupOptions options_;
  session::Retry retry_;
  kj::ForkedPromise<void> silent_ = nullptr;  ///< done when the member does not answer any more
  schema::Cluster::File::Client file_ = nullptr;
};

/// What Client::backup does. Thread: the caller's.
client::Result<client::BackupInfo> back_up(Runtime& runtime, const client::Client::TakeBackup& take,
                                           client::BackupOptions options);

}  // namespace holdfast::sdk
