#pragma once

#include <capnp/capability.h>
#include <kj/refcount.h>

#include <vector>

#include "net/capnp/compatibility.h"
#include "net/capnp/direct_party.h"

namespace holdfast::net {

/// A call that was sent past the RPC system, until it is answered. One that is not answered when this is
/// destroyed is taken back.
class SentCall : protected DirectParty::Asker {
 public:
  struct Sent {
    kj::Own<DirectParty> party;
    DirectNumber question;
    std::vector<DirectNumber> given;  // with the parameters
  };
  KJ_DISALLOW_COPY(SentCall);

 protected:
  explicit SentCall(Sent sent);
  ~SentCall() noexcept(false);

  DirectParty& party() { return *sent_.party; }
  /// Lets go of all that the call had.
  void end(protocol::Return::Reader answer);
  /// The connection is over, and the call with it.
  void end() { is_open_ = false; }

 private:
  Sent sent_;
  bool is_open_ = true;
};

/// A call that tells a listener what came of it, without a promise.
class DirectQuestion final : private SentCall {
 public:
  class Listener {
   public:
    /// Once, never inside the constructor; may destroy the question. `results` are there for as long as this
    /// takes; capabilities among them may be kept. `failure`, and no results: the callee's exception, or
    /// DISCONNECTED.
    virtual void answered(kj::Maybe<kj::Exception> failure, capnp::AnyPointer::Reader results) = 0;

   protected:
    ~Listener() = default;
  };

  /// Sends a request that a DirectClient made. Throws if it is larger than a frame, or the connection is
  /// over.
  DirectQuestion(kj::Own<capnp::RequestHook> request, Listener& listener);

 private:
  bool try_handle_in_place(protocol::Return::Reader answer) override;
  void returned(DirectParty::Message&, protocol::Return::Reader answer) override {
    try_handle_in_place(answer);
  }
  void disconnected(const kj::Exception& why) override;

  Listener& listener_;
};

/// Where a call goes: to a capability that the peer gave, or to the one that is the first pointer of what a
/// question of this side's returns.
struct CallTarget {
  static CallTarget at_import(DirectNumber import) { return {true, import}; }
  static CallTarget at_answer(DirectNumber question) { return {false, question}; }

  /// Into a call's target, which may have been aimed at the same kind of thing before.
  void write(protocol::MessageTarget::Builder target) const;

  bool is_import;
  DirectNumber number;
};

/// A capability of the peer's that is called without the RPC system. One that was given is given back when
/// this goes. What its calls return may hold capabilities, but nothing can be called before it has come.
class DirectClient final : public ClientHookBase, public kj::Refcounted {
 public:
  /// Of an import, it is one reference.
  DirectClient(DirectParty& party, CallTarget callee) : party_(kj::addRef(party)), callee_(callee) {}
  ~DirectClient() noexcept(false) override;
  KJ_DISALLOW_COPY(DirectClient);

  /// Null if it is none.
  static DirectClient* of(capnp::ClientHook& capability);

  /// Sends a request that a capability of this kind made. Throws if it is larger than a frame, or the
  /// connection is over.
  static SentCall::Sent send(capnp::RequestHook& request);

  DirectParty& party() { return *party_; }
  CallTarget callee() const { return callee_; }

  capnp::Request<capnp::AnyPointer, capnp::AnyPointer> new_request(
      std::uint64_t interface_id, std::uint16_t method, kj::Maybe<capnp::MessageSize> size_hint) override;
  VoidPromiseAndPipeline start_call(std::uint64_t interface_id, std::uint16_t method,
                                    kj::Own<capnp::CallContextHook>&& context) override;
  kj::Maybe<capnp::ClientHook&> getResolved() override { return nullptr; }
  kj::Maybe<kj::Promise<kj::Own<capnp::ClientHook>>> whenMoreResolved() override { return nullptr; }
  kj::Own<capnp::ClientHook> addRef() override { return kj::addRef(*this); }
  const void* getBrand() override;
  kj::Maybe<int> getFd() override { return nullptr; }

 private:
  kj::Own<DirectParty> party_;
  const CallTarget callee_;
};

}  // namespace holdfast::net
