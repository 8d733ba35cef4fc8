#include "net/capnp/direct_host.h"

#include <kj/refcount.h>

#include "net/capnp/compatibility.h"

namespace holdfast::net {
namespace {

constexpr char kHostBrand = 0;

/// The library's own kind of capability, and whose it is.
class Host final : public ClientHookBase, public kj::Refcounted {
 public:
  Host(kj::Own<capnp::Capability::Server> server, Hosted hosted)
      : hosted_(hosted), local_(capnp::ClientHook::from(capnp::Capability::Client(kj::mv(server)))) {}

  const Hosted& what() const { return hosted_; }

  capnp::Request<capnp::AnyPointer, capnp::AnyPointer> new_request(
      std::uint64_t interface_id, std::uint16_t method, kj::Maybe<capnp::MessageSize> size_hint) override {
    return net::new_request(capnp::Capability::Client(local_->addRef()), interface_id, method, size_hint);
  }
  VoidPromiseAndPipeline start_call(std::uint64_t interface_id, std::uint16_t method,
                                    kj::Own<capnp::CallContextHook>&& context) override {
    return net::start_call(*local_, interface_id, method, kj::mv(context));
  }
  kj::Maybe<capnp::ClientHook&> getResolved() override { return nullptr; }
  kj::Maybe<kj::Promise<kj::Own<capnp::ClientHook>>> whenMoreResolved() override { return nullptr; }
  kj::Own<capnp::ClientHook> addRef() override { return kj::addRef(*this); }
  const void* getBrand() override { return &kHostBrand; }
  kj::Maybe<int> getFd() override { return local_->getFd(); }

 private:
  const Hosted hosted_;
  kj::Own<capnp::ClientHook> local_;  // owns it
};

}  // namespace

capnp::Capability::Client host(kj::Own<capnp::Capability::Server> server, Hosted hosted) {
  return capnp::Capability::Client(kj::Own<capnp::ClientHook>(kj::refcounted<Host>(kj::mv(server), hosted)));
}

Hosted hosted(capnp::ClientHook& capability) {
  return capability.getBrand() == &kHostBrand ? static_cast<Host&>(capability).what() : Hosted{};
}

}  // namespace holdfast::net
