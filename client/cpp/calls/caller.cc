#include "client/cpp/calls/caller.h"

#include <algorithm>
#include <vector>

namespace holdfast::sdk {

Caller::Caller(net::EventLoop& loop, Channel& channel, Login& login, Random random)
    : loop_(loop), channel_(channel), login_(login), random_(random), alarm_(loop), tasks_(*this) {}

Caller::~Caller() noexcept(false) = default;

void Caller::watch(Call& call, Instant next) {
  sent_.add(call);
  if (next < alarm_at_) {
    alarm_at_ = next;
    alarm_.set(next, [this] { check_silence(); });
  }
}

void Caller::check_silence() {
  const Instant at = loop_.now();
  // A call that ends here leaves the list, but is not destroyed before the next event.
  std::vector<Call*> calls;
  for (Call& call : sent_) calls.push_back(&call);
  alarm_at_ = kNever;
  Instant next = kNever;
  for (Call* call : calls) next = std::min(next, call->check_silence(at));
  if (next < alarm_at_) {
    alarm_at_ = next;
    alarm_.set(next, [this] { check_silence(); });
  }
}

}  // namespace holdfast::sdk
