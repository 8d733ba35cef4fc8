#include "rpc/http/v1/local_call.h"

#include <kj/debug.h>

#include "net/capnp/compatibility.h"
#include "rpc/capnp/api_call.h"
#include "rpc/capnp/api_service.h"

namespace holdfast::rpc::http {
namespace {

/// Holds the parameters and the results of one call.
class LocalContext final : public net::CallContextHookBase,
                           public capnp::ResponseHook,
                           public kj::Refcounted {
 public:
  explicit LocalContext(kj::Own<capnp::MallocMessageBuilder> params) : params_(kj::mv(params)) {}

  capnp::AnyPointer::Reader getParams() override { return params_->getRoot<capnp::AnyPointer>().asReader(); }
  void releaseParams() override { params_ = nullptr; }
  capnp::AnyPointer::Builder getResults(kj::Maybe<capnp::MessageSize> hint) override {
    if (!results_) {
      const auto size = hint.orDefault({capnp::SUGGESTED_FIRST_SEGMENT_WORDS, 0});
      results_ = kj::heap<capnp::MallocMessageBuilder>(static_cast<unsigned>(size.wordCount + 1));
    }
    return results_->getRoot<capnp::AnyPointer>();
  }
  kj::Own<capnp::CallContextHook> addRef() override { return kj::addRef(*this); }

  // The call layer uses neither pipelines nor tail calls.
  void setPipeline(kj::Own<capnp::PipelineHook>&&) override { KJ_UNIMPLEMENTED("pipelines"); }
  kj::Promise<void> tailCall(kj::Own<capnp::RequestHook>&&) override { KJ_UNIMPLEMENTED("tail calls"); }
  kj::Promise<capnp::AnyPointer::Pipeline> onTailCall() override { KJ_UNIMPLEMENTED("tail calls"); }
  capnp::ClientHook::VoidPromiseAndPipeline directTailCall(kj::Own<capnp::RequestHook>&&) override {
    KJ_UNIMPLEMENTED("tail calls");
  }

 private:
  kj::Own<capnp::MallocMessageBuilder> params_;
  kj::Own<capnp::MallocMessageBuilder> results_;
};

}  // namespace

capnp::DynamicCapability::Client service_of(ClientConnection& connection,
                                            capnp::InterfaceSchema::Method method) {
  const capnp::InterfaceSchema interface = method.getContainingInterface();
  capnp::Capability::Client service(
      kj::heap<ApiService>(kj::addRef(connection), interface.getProto().getId(), Reach::kCluster));
  return service.castAs<capnp::DynamicCapability>(interface);
}

kj::Promise<capnp::Response<capnp::DynamicStruct>> call_locally(ClientConnection& connection,
                                                                capnp::InterfaceSchema::Method method,
                                                                kj::Own<capnp::MallocMessageBuilder> params) {
  const ApiMethod* const found =
      find_method(method.getContainingInterface().getProto().getId(), method.getOrdinal());
  if (found == nullptr || found->local != nullptr) {
    // The parameters and results of these methods contain capabilities, which LocalContext does not support.
    const auto from = params->getRoot<capnp::DynamicStruct>(method.getParamType()).asReader();
    auto request = service_of(connection, method).newRequest(method, from.totalSize());
    for (const auto field : method.getParamType().getFields()) {
      if (from.has(field)) request.set(field, from.get(field));
    }
    return request.send();
  }
  auto context = kj::refcounted<LocalContext>(kj::mv(params));
  auto called = kj::evalNow(
      [&] { return rpc::answer(connection, Reach::kCluster, *found, RawContext(*context), nullptr); });
  return called.then([type = method.getResultType(), context = kj::mv(context)]() mutable {
    const auto results = context->getResults(kShortAnswer).asReader().getAs<capnp::DynamicStruct>(type);
    return capnp::Response<capnp::DynamicStruct>(results, kj::mv(context));
  });
}

}  // namespace holdfast::rpc::http
