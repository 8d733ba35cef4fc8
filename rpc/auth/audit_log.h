#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_set>

#include "rpc/call_options.h"
#include "rpc/methods.h"

namespace holdfast::rpc {

class Gate;

/// Receives the lines of the audit log.
/// Thread: the loop's.
class AuditSink {
 public:
  /// `line` ends with a newline. Must not block.
  virtual void write(std::string_view line) = 0;
  /// The number of lines that were lost since the start.
  virtual std::uint64_t dropped() const = 0;

 protected:
  ~AuditSink() = default;
};

/// Decides which requests are audited, and writes one JSON line for each. docs/operating/users-and-audit.md
/// has the format.
/// Thread: the loop's.
class AuditLog {
 public:
  /// `sink` must outlive this object.
  AuditLog(AuditSink& sink, bool includes_reads) : sink_(sink), includes_reads_(includes_reads) {}

  /// The client that made a request.
  struct Origin {
    const Caller& caller;
    Protocol protocol;
    std::string_view user;  ///< empty if the client is not authenticated
  };
  void record(WallTime time, const Origin& origin, const Request& request, const Result<Answer>& answer);
  std::uint64_t dropped() const { return sink_.dropped(); }

 private:
  bool is_reused_login(const Request& request, const Result<Answer>& answer);

  AuditSink& sink_;
  const bool includes_reads_;
  std::string line_;                               // reused, to avoid an allocation for each line
  std::unordered_set<std::string> logged_logins_;  // by the log index that follows the token's secret
};

/// The name of the user that makes a request, according to this member's state. Empty if there is no such
/// user: an unknown name may be a password that was typed into the wrong field.
/// `user`: the caller's ID, or zero if the caller has not been identified yet.
std::string_view audited_user(const Gate& gate, const Caller& caller, UserId user, const Request& request);

/// The line that marks a gap in the audit log. Thread: any.
std::string dropped_lines_marker(WallTime time, std::uint64_t count);

}  // namespace holdfast::rpc
