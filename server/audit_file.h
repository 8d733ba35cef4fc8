#pragma once

#include <kj/io.h>

#include <asio/signal_set.hpp>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "base/limits.h"
#include "base/logging.h"
#include "base/result.h"
#include "net/event_loop.h"
#include "rpc/auth/audit_log.h"

namespace holdfast::server {

/// Appends the audit log to a file or a pipe, and reopens the path on SIGHUP. The event loop only copies
/// lines into a bounded buffer, and a writer thread makes all system calls. Lines that do not fit in the
/// buffer or cannot be written are dropped and counted. Thread: the loop's.
class AuditFile final : public rpc::AuditSink {
 public:
  static constexpr std::size_t kBufferBytes = 8 * limits::kMiB;

  /// Opens the file and starts the writer. `loop` and `logging` must outlive the result.
  /// Errors: kStorage, with the path and the reason.
  static Result<std::unique_ptr<AuditFile>> open(const std::filesystem::path& path, net::EventLoop& loop,
                                                 LogSink& logging);
  /// Waits until the buffered lines are written. Call close() first to bound the wait.
  ~AuditFile();

  void write(std::string_view line) override;
  std::uint64_t dropped() const override { return dropped_; }
  /// Writes the buffered lines and stops the writer. Returns false if the writer is still blocked after two
  /// seconds. The process must then exit without destroying this object.
  [[nodiscard]] bool close();

 private:
  AuditFile(std::filesystem::path path, kj::AutoCloseFd file, net::EventLoop& loop, LogSink& logging);

  void await_hangup();
  void request_stop();
  void count_dropped(std::uint64_t lines, std::string_view reason);

  // These run on the writer thread.
  void run();
  void reopen();
  void use(kj::AutoCloseFd file);
  void write_batch(std::string_view lines);
  void mark_gap();
  /// Removes the lines that were written from the front of `lines`. Returns: zero, or the errno.
  int append(std::string_view& lines);

  // Constant after construction.
  const std::filesystem::path path_;
  LogSink& logging_;

  // The loop's.
  asio::signal_set hangups_;
  std::thread writer_;

  // Guarded by mutex_.
  std::mutex mutex_;
  std::condition_variable changed_;
  std::string buffer_;
  std::uint64_t overflow_ = 0;  // lines dropped after the last line in buffer_
  bool is_idle_ = false;        // the writer waits for a line
  bool must_reopen_ = false;
  bool must_stop_ = false;
  bool has_stopped_ = false;

  // The writer's.
  kj::AutoCloseFd file_;
  std::uint64_t gap_ = 0;          // dropped lines that the file has no marker for yet
  bool has_partial_line_ = false;  // at the end of the file

  // Both threads'.
  std::atomic<std::uint64_t> dropped_ = 0;
  std::atomic<bool> is_dropping_ = false;  // the server log has reported the current gap
};

}  // namespace holdfast::server
