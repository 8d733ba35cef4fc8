#include "peer/calls.h"

#include <utility>

#include "peer/call_client.h"
#include "peer/call_server.h"

namespace holdfast::peer {
namespace {

// Of callers, and of calls that are cancelled, before the rest of the loop gets its turn.
constexpr int kToldPerTurn = 256;

}  // namespace

std::uint64_t Calls::call(MemberId to, Blob call, Answered answered) {
  const std::uint64_t number = ++last_call_;
  const auto client = clients_.find(to);
  if (client == clients_.end()) {
    fail_soon(number, std::move(answered), {Errc::kUnavailable, "the member is not connected"});
  } else {
    client->second->call(number, std::move(call), std::move(answered));
  }
  return number;
}

void Calls::cancel(std::uint64_t call) {
  if (failed_.erase(call) > 0) return;
  for (const auto& [member, client] : clients_) {
    if (client->cancel(call)) return;
  }
}

void Calls::fail_soon(std::uint64_t call, Answered answered, Error error) {
  failed_.emplace(call, Failed{std::move(answered), std::move(error)});
  run_soon();
}

void Calls::cancel_soon(std::shared_ptr<CallServer> server) {
  left_.push_back(std::move(server));
  run_soon();
}

void Calls::run_soon() {
  soon_.set_after(Duration::zero(), [this] { run_some(); });
}

void Calls::run_some() {
  for (int i = 0; i < kToldPerTurn && !failed_.empty(); ++i) {
    auto failed = failed_.extract(failed_.begin());
    failed.mapped().answered(fail(std::move(failed.mapped().error)));
  }
  for (int i = 0; i < kToldPerTurn && !left_.empty(); ++i) {
    if (!left_.front()->cancel_first()) left_.pop_front();
  }
  if (!failed_.empty() || !left_.empty()) run_soon();
}

}  // namespace holdfast::peer
