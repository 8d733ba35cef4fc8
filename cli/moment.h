#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "holdfast/client.h"
#include "holdfast/result.h"

/// Moments as people write them, and as they are shown to people.
namespace holdfast::cli {

using Moment = std::chrono::sys_time<std::chrono::milliseconds>;

/// How far a clock on the wall is ahead of UTC when it shows this.
using LocalOffset = std::function<std::chrono::seconds(std::chrono::sys_seconds shown)>;
/// As this machine's time zone (TZ) has it.
std::chrono::seconds local_offset(std::chrono::sys_seconds shown);

/// Reads "2 hours ago", "1.5h", "3:00", "yesterday 12:00", "2026-05-01 12:00", "2026-05-01T12:00:03.5+02:00",
/// "@1767225600" or "now". Without a zone a time is local. One with seconds and no fraction means the end of
/// that second, so that it includes what is shown with it. Errors: kInvalidArgument, the end of a sentence
/// that begins with the text.
client::Result<Moment> parse_moment(std::string_view text, Moment now, const LocalOffset& offset);

/// Like parse_moment(), for the start of a period. A time in whole seconds means the start of that second,
/// and a time of day that is still to come means yesterday.
client::Result<Moment> parse_start(std::string_view text, Moment now, const LocalOffset& offset);
/// Like parse_moment(), for the end of a period, which may be in the future. With a `start`, a time of day
/// means its first occurrence from then on. Requires: `start` is within the last day.
client::Result<Moment> parse_end(std::string_view text, Moment now, const LocalOffset& offset,
                                 std::optional<Moment> start);

/// "2026-05-01 12:00:03 +0200", or "UTC"; parse_moment reads it.
std::string moment_text(Moment moment);

/// A state of the past, as a command line names it: a revision, or the last one of a moment; neither: as it
/// is.
struct PointInTime {
  std::uint64_t revision = 0;
  std::optional<Moment> time = {};
  explicit operator bool() const { return revision != 0 || time.has_value(); }
};

CLI::Option* add_time(CLI::App& app, const std::string& name, std::optional<Moment>& target,
                      const std::string& description);
/// Like add_time(), with parse_start().
CLI::Option* add_start_time(CLI::App& app, const std::string& name, std::optional<Moment>& target,
                            const std::string& description);
/// Like add_time(), with parse_end(). `start_option` is the earlier option that sets `start`.
CLI::Option* add_end_time(CLI::App& app, const std::string& name, std::optional<Moment>& target,
                          const std::string& description, const CLI::Option& start_option,
                          const std::optional<Moment>& start);
/// REVISION or TIME: a number alone is a revision.
CLI::Option* add_point_in_time(CLI::App& app, const std::string& name, PointInTime& target,
                               const std::string& description);

/// Returns: the revision; 0: as it is. Errors: kCompacted, and those of a call.
client::Result<std::uint64_t> revision_of(client::Client& client, const PointInTime& point);

}  // namespace holdfast::cli
