#include "rpc/stages/slow_calls.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text.h"

namespace holdfast::rpc {

namespace {

constexpr std::chrono::seconds kPeriod{10};
constexpr int kLinesInPeriod = 10;
constexpr std::size_t kMostShown = 64;

std::string ms(Instant from, Instant to) {
  if (from == kNever || to == kNever) return "-";
  return std::to_string(std::chrono::duration_cast<milliseconds>(std::max(to - from, Duration(0))).count());
}

}  // namespace

void SlowCalls::log_to(LogSink& logging, Duration from) {
  logging_ = &logging;
  from_ = from == Duration(0) ? Duration::max() : from;
}

void SlowCalls::write(const SlowCall& call) {
  if (call.ended - period_ >= kPeriod) {
    period_ = call.ended;
    lines_ = 0;
  }
  if (++lines_ > kLinesInPeriod) {
    ++held_back_;
    return;
  }
  const CallTimes& times = call.times;
  const Instant proposed = times.proposed;
  const bool is_write = proposed != kNever;
  const Instant sent = times.sent == kNever ? call.ended : times.sent;
  const std::string total = ms(times.begun, call.ended);
  const std::string name = shortened(call.name);
  const std::uint64_t held_back = std::exchange(held_back_, 0);
  if (!call.passed_to.empty()) {
    logging_->write(LogLevel::kWarn, "slow",
                    {{"method", call.method},
                     {"name", name},
                     {"outcome", call.outcome},
                     {"total_ms", total},
                     {"waited_ms", ms(times.begun, sent)},
                     {"passed_to", call.passed_to},
                     {"answered_ms", ms(sent, call.ended)},
                     {"held_back", held_back}});
  } else if (is_write) {
    logging_->write(LogLevel::kWarn, "slow",
                    {{"method", call.method},
                     {"name", name},
                     {"outcome", call.outcome},
                     {"total_ms", total},
                     {"waited_ms", ms(times.begun, proposed)},
                     {"durable_ms", ms(proposed, call.log.durable)},
                     {"committed_ms", ms(proposed, call.log.committed)},
                     {"applied_ms", ms(call.log.committed, call.ended)},
                     {"held_back", held_back}});
  } else {
    logging_->write(LogLevel::kWarn, "slow",
                    {{"method", call.method},
                     {"name", name},
                     {"outcome", call.outcome},
                     {"total_ms", total},
                     {"waited_ms", ms(times.begun, sent)},
                     {"confirmed_ms", ms(sent, times.confirmed)},
                     {"turn_ms", ms(times.confirmed, times.answering)},
                     {"read_ms", ms(times.answering, call.ended)},
                     {"held_back", held_back}});
  }
}

std::string shortened(std::string_view text) {
  std::string shown;
  for (const char c : text.substr(0, kMostShown)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte > 0x20 && byte < 0x7f && c != '\\') {
      shown += c;
    } else {
      shown += "\\x" + hex(byte, 2);
    }
  }
  if (text.size() > kMostShown) shown += "...";
  return shown;
}

}  // namespace holdfast::rpc
