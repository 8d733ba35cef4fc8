#include "net/handshakes.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <utility>

namespace holdfast::net {
namespace {

using std::chrono::milliseconds;

// Handshakes in a row before calls get their turn: shorter than anybody notices.
constexpr milliseconds kAtOnce{1};
// So much more time than handshakes everything else gets. Accepting and closing their connections is part of
// that: calls keep half.
constexpr int kTimeForOthers = 2;
// Handshakes may be so far ahead of their share: a few that come to an idle loop wait for nothing, with large
// RSA keys too.
constexpr milliseconds kInAdvance{25};
// Half of the time that clients, and members, wait for a connection.
constexpr milliseconds kLate{500};
// Each holds some 50 KiB. One that is given up had time for many exchanges with the other side.
constexpr std::size_t kMostUnderWay = 1000;
// Time without a processor, as under a CPU limit, counts as handshake time only up to this limit per round.
// Otherwise a pause would keep new connections out for twice as long again.
constexpr milliseconds kMaxChargedPause{10};

std::chrono::nanoseconds thread_cpu_time() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace

asio::execution_context::id Handshakes::id;

void Handshakes::run(Step kind, const asio::ip::address& host, Callback<void(bool is_late)> step) {
  queues_[{kind, host}].push_back({std::move(step), std::chrono::steady_clock::now()});
  run_soon();
}

void Handshakes::run_soon() {
  if (std::exchange(is_due_, true)) return;
  rest_.expires_at(paid_until_ - kInAdvance);
  rest_.async_wait([this](asio::error_code error) {
    if (!error) run_some();
  });
}

void Handshakes::run_some() {
  const Time begin = std::chrono::steady_clock::now();
  const auto cpu_before = thread_cpu_time();
  Time end = begin;
  while (!queues_.empty() && end - begin < kAtOnce) {
    run_next();
    end = std::chrono::steady_clock::now();
  }
  const auto charged = std::min(end - begin, thread_cpu_time() - cpu_before + kMaxChargedPause);
  paid_until_ = std::max(paid_until_, end - charged) + (1 + kTimeForOthers) * charged;
  is_due_ = false;
  if (!queues_.empty()) run_soon();
}

void Handshakes::run_next() {
  auto queue = queues_.upper_bound(last_);
  if (queue == queues_.end()) queue = queues_.begin();
  last_ = queue->first;
  Waiting next = std::move(queue->second.front());
  queue->second.pop_front();
  // Where no other one waits the loop was held up, not flooded.
  const bool is_last = queue->second.empty();
  if (is_last) queues_.erase(queue);
  const bool is_late = !is_last && std::chrono::steady_clock::now() - next.since > kLate;
  if (is_late) ++late_steps_;
  next.step(is_late);
}

Handshakes::UnderWay::UnderWay(Handshakes& all, Callback<void()> give_up)
    : all_(all), place_(all.under_way_.insert(all.under_way_.end(), std::move(give_up))) {
  if (all_.under_way_.size() <= kMostUnderWay) return;
  auto oldest = std::move(all_.under_way_.front());
  oldest();
}

Handshakes::UnderWay::~UnderWay() { all_.under_way_.erase(place_); }

}  // namespace holdfast::net
