#include <utility>

#include "rpc/protocols/etcd/api/locks.pb.h"
#include "rpc/protocols/etcd/header.h"
#include "rpc/protocols/etcd/mutex_recipe.h"
#include "rpc/protocols/etcd/translated_call.h"

namespace holdfast::rpc::etcd {

namespace {

constexpr std::string_view kLockService = "v3lockpb.Lock";

class Lock final : public MutexCall {
 public:
  static std::unique_ptr<Work> begin(const Invocation& invocation, Responder& responder,
                                     const google::protobuf::Message* message) {
    return std::make_unique<Lock>(invocation, responder,
                                  static_cast<const ::v3lockpb::LockRequest&>(*message));
  }
  Lock(const Invocation& invocation, Responder& responder, const ::v3lockpb::LockRequest& asked)
      : MutexCall(invocation, responder,
                  {asked.name(),
                   LeaseId(static_cast<std::uint64_t>(asked.lease())),
                   {},
                   {Code::kUnknown, "mutex: session is expired"}}),
        context_(invocation.context) {}

 private:
  void answer(const MutexRecipe::First& first, Responder& responder) override {
    ::v3lockpb::LockResponse out;
    write_header(context_, *out.mutable_header());
    out.set_key(first.key);
    responder.send(out);
  }

  ProtocolContext& context_;
};

struct Unlock : Messages<::v3lockpb::UnlockRequest, ::v3lockpb::UnlockResponse> {
  static Outcome<Request> read(const EtcdRequest& asked) {
    if (asked.key().empty()) return refuse(refusals::kKeyNotProvided);
    return DeleteRange{config::Delete{config::KeyRange::one(asked.key()), {}}};
  }
  static void write(Answer& answer, const ProtocolContext& context, Answered& out) {
    write_header(context, std::get<state::Deleted>(answer).revision, *out.mutable_header());
  }
};

}  // namespace

Methods lock_methods() {
  static const Method methods[] = {
      {kLockService, "Lock", ::v3lockpb::LockRequest::default_instance(), false, false, &Lock::begin, true},
      translated<Unlock>(kLockService, "Unlock")};
  return methods;
}

}  // namespace holdfast::rpc::etcd
