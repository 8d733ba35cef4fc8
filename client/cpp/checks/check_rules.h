#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "holdfast/registration.h"
#include "holdfast/types.h"

/// What checks decide without a clock, a socket or a process.
namespace holdfast::sdk {

constexpr std::size_t kMaxNoteBytes = 256;

/// Zeros are replaced by the defaults.
client::HealthCheck with_defaults(client::HealthCheck check);

/// As it is registered: critical if it has a check, until that has a result.
client::Instance before_first_check(client::Instance instance);
bool awaits_first_check(const client::Instance& instance);

/// Counts runs in a row. A warning is a success: the instance has answered.
class Damping {
 public:
  /// Requires: with_defaults().
  explicit Damping(const client::HealthCheck& check)
      : failures_(check.failures), successes_(check.successes) {}

  /// Returns: whether enough runs agree for `found` to be the instance's health.
  bool confirms(client::Health found);

 private:
  std::uint32_t failures_;
  std::uint32_t successes_;
  bool is_failing_ = false;
  std::uint32_t in_a_row_ = 0;
};

/// Between two runs for an instance that was registered `age` ago and has not passed yet: short at first, a
/// tenth of its age later, never more than the interval.
Duration pause_while_starting(Duration age, Duration interval);

/// The first line that is not blank, as UTF-8 without control characters, of at most kMaxNoteBytes.
std::string note_of(std::string_view output);

/// `answer`: what has come so far. Returns: nullopt until it has the final status line.
std::optional<client::CheckResult> judge_http_answer(std::string_view answer);

/// `address`: 4 or 16 bytes, in network order. Also true for IPv6 addresses that stand for an IPv4 one.
bool is_link_local(std::string_view address);

}  // namespace holdfast::sdk
