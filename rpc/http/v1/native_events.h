#pragma once

#include <capnp/dynamic.h>
#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/compat/http.h>
#include <kj/timer.h>

#include <memory>
#include <string>

#include "base/result.h"
#include "net/buffer_budget.h"
#include "rpc/capnp/encoded_event.h"
#include "rpc/events/event_share.h"
#include "rpc/events/sliced_output.h"
#include "rpc/http/client.h"

namespace holdfast::rpc::http {

/// A watcher of any interface. Each call becomes a server-sent event with the name of the method, and `ended`
/// is the last event. A call returns when the response has taken its event, so a slow reader slows only its
/// own watch.
class EventStream final : public LocalWatcher {
 public:
  explicit EventStream(const Client& client);

  kj::Promise<void> send(const std::shared_ptr<EncodedEvent>& event) override;
  /// Inserts the first event, which contains the results of the watch request.
  void begin(capnp::DynamicStruct::Reader results);

  /// Done when the last event is written. Dropped if the reader has gone. An empty comment is written now and
  /// then, so that nothing on the way takes the connection for dead.
  /// Requires: one at a time; `out`, `timer` and this outlive it.
  kj::Promise<void> write_to(kj::AsyncOutputStream& out, kj::Timer& timer);

 private:
  kj::Promise<void> wait_for_text(kj::Timer& timer);

  SlicedOutput backlog_;
  std::string text_;                             // precedes backlog_
  kj::Own<kj::PromiseFulfiller<void>> awaited_;  // by write_to(), if there is no text
  kj::Own<kj::PromiseFulfiller<void>> written_;  // of the event that is being written
  bool has_ended_ = false;
  EventShare event_;          // in backlog_
  net::BufferCharge charge_;  // for event_, and for the text that is being written
};

/// The status of an answer: 4xx changed nothing and needs another request, 503 and 507 changed nothing and
/// may be repeated, 504 may have taken effect.
unsigned status_of(Errc code);

using Response = kj::HttpService::Response;

/// {"error":{"code":..}}. `status`: if it is not the code's.
kj::Promise<void> send_error(Response& response, const kj::HttpHeaderTable& table, const Error& error,
                             unsigned status = 0);

/// What a call that broke off says. Its text has no place in the code.
Error error_of(const kj::Exception& exception);

}  // namespace holdfast::rpc::http
