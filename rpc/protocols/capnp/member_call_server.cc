#include "rpc/protocols/capnp/member_call_server.h"

#include <utility>

#include "rpc/call.h"
#include "rpc/protocols/capnp/member_messages.h"

namespace holdfast::rpc {

class MemberCallServer::ServedCall final : public Call {
 public:
  ServedCall(MemberCallServer& server, std::uint64_t number, const ApiMethod& method, Request request,
             const CallOptions& options, node::MemberCalls::Answered done)
      : Call(server.context_, std::move(request), options, nullptr),
        server_(server),
        number_(number),
        method_(method),
        done_(std::move(done)) {}

 private:
  void answered(Result<Answer> answer) override {
    server_.drop_soon(number_);
    done_(encode_member_answer(method_, answer, options().token_user(), server_.context_.revision()));
  }

  MemberCallServer& server_;
  const std::uint64_t number_;
  const ApiMethod& method_;
  node::MemberCalls::Answered done_;
};

MemberCallServer::MemberCallServer(ProtocolContext& context, node::MemberCalls& calls)
    : context_(context), calls_(calls) {
  calls_.serve([this](MemberId from, const Blob& bytes, node::MemberCalls::Answered answered) {
    return serve(from, bytes, std::move(answered));
  });
}

MemberCallServer::~MemberCallServer() { calls_.serve({}); }

Callback<void()> MemberCallServer::serve(MemberId from, const Blob& bytes,
                                         node::MemberCalls::Answered answered) {
  const auto nothing = [] {};
  Result<MemberCall> call = decode_member_call(bytes);
  if (!call) {
    answered(fail(std::move(call.error())));
    return nothing;
  }
  if (!call->method) {
    answered(encode_unknown_method());
    return nothing;
  }
  if (!call->request) {
    answered(encode_member_answer(*call->method, fail(std::move(call->request.error()))));
    return nothing;
  }
  // Connections of several members may have the same number: they are told apart by and large.
  if (call->caller) call->caller->connection += from.value() * std::uint64_t{0x9e3779b97f4a7c15};
  call->options.caller = std::move(call->caller);
  call->options.protocol = Protocol::kPeer;
  const std::uint64_t number = ++last_;
  auto served = std::make_unique<ServedCall>(*this, number, *call->method, *std::move(call->request),
                                             call->options, std::move(answered));
  ServedCall& started = *under_way_.emplace(number, std::move(served)).first->second;
  started.start();
  return lifetime_.guard([this, number] { drop_soon(number); });
}

void MemberCallServer::drop_soon(std::uint64_t number) {
  over_.push_back(number);
  if (over_.size() > 1) return;
  context_.loop.post(lifetime_.guard([this] {
    for (const std::uint64_t over : std::exchange(over_, {})) under_way_.erase(over);
  }));
}

}  // namespace holdfast::rpc
