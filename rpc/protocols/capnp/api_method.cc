#include "rpc/protocols/capnp/api_method.h"

#include <algorithm>
#include <array>
#include <map>

#include "base/check.h"
#include "base/limits.h"
#include "rpc/protocols/capnp/client_connection.h"

namespace holdfast::rpc {

namespace {

using Key = std::pair<std::uint64_t, std::uint16_t>;

struct ApiTable {
  ApiTable() {
    for (const auto& methods : {config_methods(), lease_methods(), lock_methods(), registry_methods(),
                                cluster_methods(), auth_methods(), event_methods(), sharing_methods(),
                                watcher_methods(), rule_methods(), internal_methods()}) {
      for (const ApiMethod& method : methods) add(method);
    }
  }

  void add(const ApiMethod& method) {
    const Key key(method.interface_id, method.number);
    const ApiMethod& added = by_number.emplace(key, method).first->second;
    if (!method.local && key != enqueue) by_request[method.request] = &added;
  }

  // It shares its request with Locks.acquire.
  const Key enqueue{capnp::typeId<schema::Locks>(), schema::method_number<schema::Locks>("enqueue")};
  std::map<Key, ApiMethod> by_number;
  std::array<const ApiMethod*, std::variant_size_v<Request>> by_request{};
};

const ApiTable& table() {
  static const ApiTable all;
  return all;
}

}  // namespace

kj::Exception exception_of(const Error& error) {
  const std::string name = is_access_refusal(error.code) ? std::string(name_of(error.code)) + ": " : "";
  const bool is_leaving = error.code == Errc::kStopping;
  return kj::Exception(is_leaving ? kj::Exception::Type::DISCONNECTED : kj::Exception::Type::FAILED, __FILE__,
                       __LINE__, kj::heapString((name + error.message).c_str()));
}

CallOptions read_options(schema::Call::Reader call) {
  CallOptions options;
  if (call.getTimeoutMs() != 0) {
    options.timeout = std::min(milliseconds(call.getTimeoutMs()), limits::kMaxCallTimeout);
  }
  options.stamp.session = LeaseId(call.getSession());
  options.stamp.sequence = call.getSequence();
  options.stamp.acknowledged_below = call.getAcknowledgedBelow();
  if (call.hasWait()) {
    const milliseconds limit(call.getWait().getMaxMs());
    options.wait = Wait{Revision(call.getWait().getAfter())};
    if (limit.count() != 0) options.wait->limit = std::min(limit, limits::kMaxCallTimeout);
  }
  return options;
}

CallOptions options_of(const ClientConnection& connection, schema::Call::Reader call) {
  CallOptions options = read_options(call);
  options.caller = call.hasToken()
                       ? connection.context.gate.with_token(connection.caller, call.getToken().cStr())
                       : connection.caller;
  return options;
}

void write_options(const CallOptions& options, schema::Call::Builder call) {
  call.setTimeoutMs(static_cast<std::uint32_t>(std::max<std::int64_t>(options.timeout / milliseconds(1), 1)));
  call.setSession(options.stamp.session.value());
  call.setSequence(options.stamp.sequence);
  call.setAcknowledgedBelow(options.stamp.acknowledged_below);
}

const ApiMethod* find_method(std::uint64_t interface_id, std::uint16_t number) {
  const auto found = table().by_number.find({interface_id, number});
  return found == table().by_number.end() ? nullptr : &found->second;
}

bool may_be_passed_on(const Request& request) { return table().by_request.at(request.index()) != nullptr; }

const ApiMethod& method_for(const Request& request) {
  const auto* const acquire = std::get_if<AcquireLock>(&request);
  if (acquire != nullptr && acquire->returns_when_queued) return table().by_number.at(table().enqueue);
  const ApiMethod* const method = table().by_request.at(request.index());
  INVARIANT(method != nullptr, "what one member alone can answer is not passed on");
  return *method;
}

}  // namespace holdfast::rpc
