#include "rpc/stages/slow_calls.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text.h"
#include "rpc/auth/gate.h"

namespace holdfast::rpc {

namespace {

constexpr std::chrono::seconds kPeriod{10};
constexpr int kLinesInPeriod = 10;
constexpr std::size_t kMostShown = 64;

std::string ms(Instant from, Instant to) {
  if (from == kNever || to == kNever) return "-";
  return std::to_string(std::chrono::duration_cast<milliseconds>(std::max(to - from, Duration(0))).count());
}

std::string client_text(const Caller* caller) {
  if (caller == nullptr) return "-";
  return caller->client.empty() ? caller->address : caller->client;
}

}  // namespace

void SlowCalls::log_to(LogSink& logging, Duration from) {
  logging_ = &logging;
  from_ = from == Duration(0) ? Duration::max() : from;
}

bool SlowCalls::take_line(Instant now) {
  if (now - period_ >= kPeriod) {
    period_ = now;
    lines_ = 0;
  }
  if (++lines_ <= kLinesInPeriod) return true;
  ++held_back_;
  return false;
}

std::string SlowCalls::user_name(const Caller* caller) const {
  const ClientRecord* const client = caller != nullptr ? caller->charged.client.get() : nullptr;
  const auth::User* const user =
      client != nullptr && users_ != nullptr ? users_->table().find(client->account->user) : nullptr;
  return user != nullptr ? shortened(user->name) : "-";
}

void SlowCalls::response_sent(const ReadTrace& read, Instant now) {
  if (read.ended == kNever || !is_slow(now - read.begun)) return;
  if ((is_slow(read.ended - read.begun) && !is_slow(now - read.ended)) || !take_line(now)) return;
  logging_->write(LogLevel::kWarn, "slow",
                  {{"method", read.method},
                   {"name", shortened(read.name)},
                   {"outcome", "ok"},
                   {"total_ms", ms(read.begun, now)},
                   {"read_ms", ms(read.begun, read.ended)},
                   {"sent_ms", ms(read.ended, now)},
                   {"held_back", std::exchange(held_back_, 0)},
                   {"user", user_name(read.caller.get())},
                   {"client", client_text(read.caller.get())}});
}

void SlowCalls::write(const SlowCall& call) {
  if (!take_line(call.ended)) return;
  const std::string user = user_name(call.caller);
  const std::string client = client_text(call.caller);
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
                     {"held_back", held_back},
                     {"user", user},
                     {"client", client}});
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
                     {"held_back", held_back},
                     {"user", user},
                     {"client", client}});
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
                     {"held_back", held_back},
                     {"user", user},
                     {"client", client}});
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
