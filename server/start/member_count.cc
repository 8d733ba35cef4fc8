#include "server/start/member_count.h"

#include <string>

#include "server/options/automatic_options.h"

namespace holdfast::server {

namespace {

constexpr milliseconds kMemberCountRefresh{500};

}  // namespace

void MemberCount::warn_if_below(std::size_t size, Instant now) {
  if (at(now) >= size || !low_reminder_.is_due(now, "")) return;
  logging_.write(LogLevel::kWarn, "member_count_invalid",
                 {{"error", file_.string() + " contains a lower number than the size of the cluster, " +
                                std::to_string(size) +
                                "; after losing its disk, a member could bootstrap a second cluster"},
                  {"using", count_}});
}

std::size_t MemberCount::at(Instant now) {
  if (now < next_read_) return count_;
  next_read_ = now + kMemberCountRefresh;
  const auto count = read_member_count(file_);
  if (count) {
    count_ = *count;
  } else if (reminder_.is_due(now, count.error().message)) {
    logging_.write(LogLevel::kWarn, "member_count_invalid",
                   {{"error", count.error().message}, {"using", count_}});
  }
  return count_;
}

}  // namespace holdfast::server
