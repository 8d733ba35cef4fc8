#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "schema/api.capnp.h"
#include "schema/fields.h"

/// The wire form of a dry run, for the server and the C++ library.
namespace holdfast {

/// Requires: `out` has the size of `growth`.
inline void write_growth(const std::map<std::string, std::int64_t>& growth,
                         capnp::List<schema::Config::Growth>::Builder out) {
  unsigned next = 0;
  for (const auto& [quota, bytes] : growth) {
    auto entry = out[next++];
    entry.setQuota(as_text(quota));
    const auto bits = static_cast<std::uint64_t>(bytes);
    bytes >= 0 ? entry.setAddedBytes(bits) : entry.setFreedBytes(-bits);
  }
}

inline std::map<std::string, std::int64_t> read_growth(capnp::List<schema::Config::Growth>::Reader in) {
  const auto bounded = [](std::uint64_t bytes) {
    constexpr std::uint64_t kMaxBytes = std::uint64_t{1} << 60;  // so that sums cannot overflow
    return static_cast<std::int64_t>(std::min(bytes, kMaxBytes));
  };
  std::map<std::string, std::int64_t> growth;
  for (const auto entry : in)
    growth[string_of(entry.getQuota())] = bounded(entry.getAddedBytes()) - bounded(entry.getFreedBytes());
  return growth;
}

template <typename DryRun>
DryRun read_dry_run(schema::Config::Verdict::Reader in) {
  DryRun verdict{{}, read_growth(in.getGrowth())};
  for (const auto violation : in.getViolations())
    verdict.violations.push_back({violation.getStep(), string_of(violation.getMessage())});
  for (const auto warning : in.getWarnings()) verdict.warnings.push_back(string_of(warning));
  return verdict;
}

}  // namespace holdfast
