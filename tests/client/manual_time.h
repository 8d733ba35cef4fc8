#pragma once

#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "holdfast/client.h"
#include "tests/client/manual_clock.h"
#include "tests/client/options.h"

namespace holdfast::fake {

/// The resolution of the clocks: the distance between the two sides of a boundary.
constexpr Duration kTick{1};

/// A service and its clients on a manual clock.
class ManualTime {
 public:
  explicit ManualTime(int members = 1, net::Encryption encryption = {})
      : service(members, std::move(encryption)) {}
  /// Closing a client can take time if the service does not respond.
  ~ManualTime() {
    auto closed = std::async(std::launch::async, [this] { clients_.clear(); });
    ManualClock::advance_until([&] { return closed.wait_for(milliseconds(1)) == std::future_status::ready; });
  }

  client::Client& connect() { return connect(options_for(service)); }
  client::Client& connect(client::Options options) { return clients_.emplace_back(std::move(options)); }

  ManualClock clock;
  Service service;

 private:
  std::list<client::Client> clients_;
};

/// A callback that records when it runs. Copies share the record. Thread: any.
template <typename T>
class Recorder {
 public:
  void operator()(T value) const {
    const std::lock_guard guard(record_->mutex);
    record_->times.push_back(ManualClock::elapsed());
    record_->last.emplace(std::move(value));
  }

  std::vector<Duration> times() const {
    const std::lock_guard guard(record_->mutex);
    return record_->times;
  }
  /// Moves the last argument out. Requires: the callback has run.
  T take() const {
    const std::lock_guard guard(record_->mutex);
    return std::move(record_->last.value());
  }

 private:
  struct Record {
    std::mutex mutex;
    std::vector<Duration> times;
    std::optional<T> last;
  };
  std::shared_ptr<Record> record_ = std::make_shared<Record>();  // owners: the copies
};

inline std::vector<Duration> once_at(Duration time) { return {time}; }

}  // namespace holdfast::fake
