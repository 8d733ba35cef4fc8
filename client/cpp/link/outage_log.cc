#include "client/cpp/link/outage_log.h"

#include <chrono>

#include "base/text.h"

namespace holdfast::sdk {

void OutageLog::failed(const std::string& reason, Instant now) {
  constexpr std::chrono::seconds kShortestOutage{2};
  if (!failing_since_) failing_since_ = now;
  if (now - *failing_since_ >= kShortestOutage && !std::exchange(is_logged_, true))
    warn_("the cluster is unavailable: " + reason);
}

void OutageLog::recovered(Instant now) {
  if (std::exchange(is_logged_, false)) {
    warn_("the cluster is available again after " +
          duration_text(std::chrono::round<std::chrono::seconds>(now - *failing_since_)));
  }
  failing_since_.reset();
  has_waited_ = false;
}

}  // namespace holdfast::sdk
