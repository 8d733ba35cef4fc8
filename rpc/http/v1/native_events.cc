#include "rpc/http/v1/native_events.h"

#include <string_view>
#include <utility>

#include "rpc/http/answer.h"
#include "rpc/http/v1/native_json.h"
#include "schema/error.h"

namespace holdfast::rpc::http {

namespace {

constexpr auto kLongestSilence = 15 * kj::SECONDS;

/// The JSON of a list in the event's parameters, which all watchers share.
std::shared_ptr<SharedText> json_of_list(const std::shared_ptr<EncodedEvent>& event, unsigned index,
                                         const capnp::DynamicValue::Reader& list) {
  auto encode = [writer = JsonWriter(list)](std::string& out, std::size_t bytes) mutable {
    return writer.write(out, bytes);
  };
  return {event, &event->json_lists.try_emplace(index, std::move(encode)).first->second};
}

}  // namespace

EventStream::EventStream(const Client& client)
    : backlog_(client.context, client.options().connection(),
               [this](std::string_view piece) {
                 text_ += piece;
                 if (awaited_) awaited_->fulfill();
               }),
      charge_(client.accounts.responses) {}

void EventStream::begin(capnp::DynamicStruct::Reader results) {
  std::string text = "event: started\ndata: ";
  write_json(results, text);
  text_ = text + "\n\n" + text_;
}

kj::Promise<void> EventStream::send(const std::shared_ptr<EncodedEvent>& event) {
  const std::string name = event->method.getProto().getName().cStr();
  const auto params =
      event->call.params().asReader().getAs<capnp::DynamicStruct>(event->method.getParamType());
  std::string text = "event: " + name + "\ndata: {";
  for (const auto field : params.getSchema().getFields()) {
    text.append(field.getIndex() == 0 ? "\"" : ",\"").append(field.getProto().getName().cStr()).append("\":");
    if (field.getType().isList()) {
      backlog_.add(std::exchange(text, {}));
      backlog_.add(json_of_list(event, field.getIndex(), params.get(field)));
    } else {
      JsonWriter(params.get(field)).write(text);
    }
  }
  backlog_.add(text + "}\n\n");
  event_ = EventShare(event, event->bytes);
  backlog_.start();
  has_ended_ = name == "ended";
  auto written = kj::newPromiseAndFulfiller<void>();
  written_ = kj::mv(written.fulfiller);
  return kj::mv(written.promise);
}

kj::Promise<void> EventStream::write_to(kj::AsyncOutputStream& out, kj::Timer& timer) {
  auto write_more = [this, &out, &timer] { return write_to(out, timer); };
  charge_.set(text_.capacity() + (backlog_.empty() ? 0 : event_.bytes()));
  if (!text_.empty()) {
    auto text = kj::heap<std::string>(std::exchange(text_, {}));
    auto written = out.write(text->data(), text->size());
    return written.attach(kj::mv(text)).then(kj::mv(write_more));
  }
  if (!backlog_.empty()) {
    backlog_.resume();
  } else if (written_) {
    std::exchange(written_, {})->fulfill();
    if (has_ended_) return kj::READY_NOW;
  }
  return wait_for_text(timer).then(kj::mv(write_more));
}

kj::Promise<void> EventStream::wait_for_text(kj::Timer& timer) {
  auto awaited = kj::newPromiseAndFulfiller<void>();
  awaited_ = kj::mv(awaited.fulfiller);
  return awaited.promise.exclusiveJoin(timer.afterDelay(kLongestSilence).then([this] {
    if (text_.empty() && backlog_.empty()) text_ = ":\n\n";
  }));
}

unsigned status_of(Errc code) {
  switch (code) {
    case Errc::kInvalidArgument:
      return 400;
    case Errc::kNotLoggedIn:
    case Errc::kInvalidToken:
    case Errc::kWrongPassword:
      return 401;
    case Errc::kPermissionDenied:
      return 403;
    case Errc::kLimitExceeded:
      return 413;
    case Errc::kKeyNotFound:
    case Errc::kLeaseNotFound:
    case Errc::kServiceNotFound:
    case Errc::kInstanceNotFound:
    case Errc::kLockNotFound:
    case Errc::kMemberNotFound:
    case Errc::kFutureRevision:
    case Errc::kUserNotFound:
    case Errc::kRoleNotFound:
    case Errc::kNotGranted:
      return 404;
    case Errc::kRevisionMismatch:
    case Errc::kLockHeld:
    case Errc::kNotHolder:
    case Errc::kWaitTimedOut:
    case Errc::kCancelled:
    case Errc::kMemberExists:
    case Errc::kNotCaughtUp:
    case Errc::kChangeInProgress:
    case Errc::kWouldLoseQuorum:
    case Errc::kNotEnabled:
    case Errc::kHistoryChanged:
    case Errc::kLeaseExists:
    case Errc::kAuthOff:
    case Errc::kUserExists:
    case Errc::kRoleExists:
    case Errc::kWouldLockOut:
      return 409;
    case Errc::kCompacted:
      return 410;
    case Errc::kSessionWindowFull:
    case Errc::kNotLeader:
    case Errc::kUnavailable:
    case Errc::kOverloaded:
    case Errc::kNotCommitted:
    case Errc::kStopping:
      return 503;
    case Errc::kDiskFull:
      return 507;
    case Errc::kUnknown:
      return 504;
    case Errc::kWrongCluster:
    case Errc::kCorrupt:
    case Errc::kStorage:
    case Errc::kStateDiffers:
      break;
  }
  return 500;
}

kj::Promise<void> send_error(Response& response, const kj::HttpHeaderTable& table, const Error& error,
                             unsigned status) {
  std::string body = "{\"error\":";
  write_json(error, body);
  return send_answer(response, table, status == 0 ? status_of(error.code) : status, "application/json",
                     body + "}\n");
}

Error error_of(const kj::Exception& exception) {
  if (auto refusal = access_refusal_in(exception)) return *refusal;
  const Errc code =
      exception.getType() == kj::Exception::Type::OVERLOADED ? Errc::kOverloaded : Errc::kUnknown;
  return {code, std::string("the request was aborted: ") + exception.getDescription().cStr()};
}

}  // namespace holdfast::rpc::http
