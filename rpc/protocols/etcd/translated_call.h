#pragma once

#include <memory>
#include <type_traits>
#include <utility>

#include "rpc/call.h"
#include "rpc/protocols/etcd/method.h"

namespace holdfast::rpc::etcd {

/// A method that is one request of the call layer, which its answer has all of. `Translation`:
///
///     struct Compaction : Messages<pb::CompactionRequest, pb::CompactionResponse> {
///       static Outcome<Request> read(const EtcdRequest& asked);
///       static void write(Answer& answer, const ProtocolContext& context, Answered& out);
///     };
///     constexpr std::string_view kService = "etcdserverpb.KV";
///     const Method kMethods[] = {translated<Compaction>(kService, "Compact")};
///
/// If what was answered may be a refusal, write() returns a Status.
template <typename Translation>
class TranslatedCall final : public Work, private Call {
 public:
  static std::unique_ptr<Work> begin(const Invocation& invocation, Responder& responder,
                                     const google::protobuf::Message* message) {
    const auto& asked = static_cast<const typename Translation::EtcdRequest&>(*message);
    Outcome<Request> request = Translation::read(asked);
    if (!request) {
      responder.end(request.error());
      return nullptr;
    }
    auto call = std::make_unique<TranslatedCall>(invocation, responder, *std::move(request));
    call->start();
    return call;
  }

  TranslatedCall(const Invocation& invocation, Responder& responder, Request request)
      : Call(invocation.context, std::move(request), invocation.options(), nullptr),
        context_(invocation.context),
        responder_(responder) {}

 private:
  void answered(Result<Answer> answer) override {
    // A method may have words of its own for an error.
    if constexpr (requires { Translation::refusal(answer.error()); }) {
      if (!answer) return responder_.end(Translation::refusal(answer.error()));
    }
    if (!answer) return responder_.end(status_of(answer.error()));
    typename Translation::Answered out;
    Status status;
    if constexpr (std::is_void_v<decltype(Translation::write(*answer, context_, out))>) {
      Translation::write(*answer, context_, out);
    } else {
      status = Translation::write(*answer, context_, out);
    }
    if (status.is_ok()) responder_.send(out);
    responder_.end(status);
  }
  bool has_room() const override { return responder_.has_room(); }
  void when_room(Callback<void()> then) override { responder_.when_room(std::move(then)); }

  ProtocolContext& context_;
  Responder& responder_;
};

template <typename Translation>
Method translated(std::string_view service, std::string_view name) {
  return {service, name,  Translation::EtcdRequest::default_instance(),
          false,   false, &TranslatedCall<Translation>::begin};
}

}  // namespace holdfast::rpc::etcd
