#pragma once

#include <capnp/capability.h>
#include <kj/async.h>

#include <cstdint>
#include <exception>
#include <utility>

/// The differences between Cap'n Proto 0.9 and 1.x. No other file checks the library's version.
/// tests/portability compiles the files that include this header against 1.x.
namespace holdfast::net {

using UntypedContext = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;
using UntypedRequest = capnp::Request<capnp::AnyPointer, capnp::AnyPointer>;
using DispatchResult = capnp::Capability::Server::DispatchCallResult;
using SizeHint = kj::Maybe<capnp::MessageSize>;

/// The base of a custom capability. It drops the call hints of 1.x, which only enable optimizations.
class ClientHookBase : public capnp::ClientHook {
 public:
  virtual UntypedRequest new_request(std::uint64_t interface_id, std::uint16_t method, SizeHint size) = 0;
  virtual VoidPromiseAndPipeline start_call(std::uint64_t interface_id, std::uint16_t method,
                                            kj::Own<capnp::CallContextHook>&& context) = 0;

 private:
#if CAPNP_VERSION_MAJOR >= 1
  UntypedRequest newCall(std::uint64_t interface_id, std::uint16_t method, SizeHint size,
                         CallHints /*hints*/) final {
    return new_request(interface_id, method, size);
  }
  VoidPromiseAndPipeline call(std::uint64_t interface_id, std::uint16_t method,
                              kj::Own<capnp::CallContextHook>&& context, CallHints /*hints*/) final {
    return start_call(interface_id, method, kj::mv(context));
  }
#else
  UntypedRequest newCall(std::uint64_t interface_id, std::uint16_t method, SizeHint size) final {
    return new_request(interface_id, method, size);
  }
  VoidPromiseAndPipeline call(std::uint64_t interface_id, std::uint16_t method,
                              kj::Own<capnp::CallContextHook>&& context) final {
    return start_call(interface_id, method, kj::mv(context));
  }
#endif
};

/// The base of a custom request.
class RequestHookBase : public capnp::RequestHook {
#if CAPNP_VERSION_MAJOR >= 1
  capnp::AnyPointer::Pipeline sendForPipeline() final { return send(); }
#endif
};

/// The base of a custom call context. The context's owner cancels the call by dropping the call's promise.
class CallContextHookBase : public capnp::CallContextHook {
#if CAPNP_VERSION_MAJOR < 1
  void allowCancellation() final {}
#endif
};

inline UntypedRequest new_request(capnp::Capability::Client callee, std::uint64_t interface_id,
                                  std::uint16_t method, SizeHint size) {
#if CAPNP_VERSION_MAJOR >= 1
  return callee.typelessRequest(interface_id, method, size, {});
#else
  return callee.typelessRequest(interface_id, method, size);
#endif
}

inline capnp::ClientHook::VoidPromiseAndPipeline start_call(capnp::ClientHook& callee,
                                                            std::uint64_t interface_id, std::uint16_t method,
                                                            kj::Own<capnp::CallContextHook>&& context) {
#if CAPNP_VERSION_MAJOR >= 1
  return callee.call(interface_id, method, kj::mv(context), {});
#else
  return callee.call(interface_id, method, kj::mv(context));
#endif
}

/// Marks the result of dispatchCall(), so that the call is cancelled when the caller drops it or disconnects.
/// By default, the library runs a call to completion. The schemas cannot use the allowCancellation annotation
/// of 1.x, because the compiler of 0.9 rejects it.
inline DispatchResult allow_cancellation([[maybe_unused]] UntypedContext context, DispatchResult result) {
#if CAPNP_VERSION_MAJOR >= 1
  result.allowCancellation = true;
#else
  context.allowCancellation();
#endif
  return result;
}

/// Replaces Interface::Server as the base of a server. All methods of the server can be cancelled.
template <typename Interface>
class CancellableServer : public Interface::Server {
 public:
  DispatchResult dispatchCall(std::uint64_t interface_id, std::uint16_t method,
                              UntypedContext context) final {
    return allow_cancellation(context, Interface::Server::dispatchCall(interface_id, method, context));
  }
};

/// Like kj::newAdaptedPromise(), for an adapter whose constructor can throw. The caller receives the
/// exception. 1.x constructs adapters in a noexcept function, where an exception would abort the process.
template <typename T, typename Adapter, typename... Arguments>
kj::Promise<T> new_adapted_promise(Arguments&&... arguments) {
#if CAPNP_VERSION_MAJOR >= 1
  struct Guarded {
    Guarded(kj::PromiseFulfiller<T>& fulfiller, std::exception_ptr& failure, Arguments&&... forwarded) {
      try {
        adapter.emplace(fulfiller, std::forward<Arguments>(forwarded)...);
      } catch (...) {
        failure = std::current_exception();
      }
    }
    kj::Maybe<Adapter> adapter;
  };
  std::exception_ptr thrown;
  auto promise = kj::newAdaptedPromise<T, Guarded>(thrown, std::forward<Arguments>(arguments)...);
  if (thrown) std::rethrow_exception(thrown);
  return promise;
#else
  return kj::newAdaptedPromise<T, Adapter>(std::forward<Arguments>(arguments)...);
#endif
}

}  // namespace holdfast::net
