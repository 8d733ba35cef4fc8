#include "rpc/accounts/records.h"

#include <utility>

namespace holdfast::rpc {

Activity& Activity::operator+=(const Activity& other) {
  requests += other.requests;
  rejected += other.rejected;
  failed_logins += other.failed_logins;
  received += other.received;
  sent += other.sent;
  loop_time += other.loop_time;
  return *this;
}

Activity Activity::operator-(const Activity& earlier) const {
  return {requests - earlier.requests, rejected - earlier.rejected, failed_logins - earlier.failed_logins,
          received - earlier.received, sent - earlier.sent,         loop_time - earlier.loop_time};
}

/// The received bytes contain the new client's request, so they stay for that client.
void ConnectionRecord::assign(std::shared_ptr<ClientRecord> client) {
  if (is_closed_) return;
  leave();
  client_ = std::move(client);
  client_->hold([](Holdings& held) { ++held.connections; });
}

bool ConnectionRecord::settle() {
  if (!client_ || received + sent == 0) return false;
  client_->total.received += std::exchange(received, 0);
  client_->total.sent += std::exchange(sent, 0);
  return true;
}

void ConnectionRecord::close() {
  settle();
  leave();
  is_closed_ = true;
}

void ConnectionRecord::leave() {
  if (!client_) return;
  client_->total.sent += std::exchange(sent, 0);
  client_->hold([](Holdings& held) { --held.connections; });
  client_.reset();
}

}  // namespace holdfast::rpc
