#pragma once

#include <nlohmann/json.hpp>
#include <string_view>
#include <vector>

#include "rpc/auth/audit_log.h"

namespace holdfast::test {

/// An audit log that keeps its lines in memory. A line that is not valid JSON throws.
struct RecordedAudit final : rpc::AuditSink {
  explicit RecordedAudit(bool includes_reads) : log(*this, includes_reads) {}

  void write(std::string_view line) override { lines.push_back(nlohmann::json::parse(line)); }
  std::uint64_t dropped() const override { return 0; }

  rpc::AuditLog log;
  std::vector<nlohmann::json> lines;
};

}  // namespace holdfast::test
