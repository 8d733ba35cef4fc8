#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/command.h"

/// What `lock` and `elect` do: take a lock, and hold it until a signal or the end of standard input, or as
/// long as COMMAND runs.
namespace holdfast::cli {

struct LockArguments {
  std::string name;
  std::optional<std::string> value;  ///< of a candidate
  bool try_once = false;
  std::optional<milliseconds> wait;
  milliseconds ttl = std::chrono::seconds(10);
  milliseconds at_least{0};
  milliseconds at_most{0};
  std::string owner;
  int busy_status = kRefused;
  int lost_status = kRefused;
  bool shared = false;
  std::uint32_t permits = 0;
  std::vector<std::string> also;
  milliseconds lock_delay{0};
  std::string once;
  milliseconds keep{0};
  bool signal_command_only = false;
  bool has_options = false;
};

/// Those that both commands have.
void add_holding_options(CLI::App& command, LockArguments& arguments);
/// Returns: the exit status.
int take_and_hold(Context& context, const LockArguments& given);

/// Of a holder, or a past one, that was unlocked: "unlocked by user ana: its machine hangs".
std::string unlock_text(const auto& holder) {
  return "unlocked by " + holder.unlocked_by +
         (holder.unlocked_why.empty() ? "" : ": " + holder.unlocked_why);
}

}  // namespace holdfast::cli
