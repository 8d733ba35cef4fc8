#include "net/capnp/direct_client.h"

#include <capnp/message.h>
#include <kj/debug.h>

#include <utility>

#include "net/capnp/compatibility.h"

namespace holdfast::net {

SentCall::SentCall(Sent sent) : sent_(std::move(sent)) { sent_.party->expect(sent_.question, *this); }

SentCall::~SentCall() noexcept(false) {
  if (!is_open_) return;
  sent_.party->forget(sent_.question);
  sent_.party->finish(sent_.question, true);
}

void SentCall::end(protocol::Return::Reader answer) {
  is_open_ = false;
  sent_.party->forget(sent_.question);
  sent_.party->finish(sent_.question, false);
  if (answer.getReleaseParamCaps()) sent_.party->take_back(sent_.given);
}

DirectQuestion::DirectQuestion(kj::Own<capnp::RequestHook> request, Listener& listener)
    : SentCall(DirectClient::send(*request)), listener_(listener) {}

bool DirectQuestion::try_handle_in_place(protocol::Return::Reader answer) {
  end(answer);
  if (answer.isException()) {
    listener_.answered(read_exception(answer.getException()), {});
    return true;
  }
  if (!answer.isResults()) {
    listener_.answered(KJ_EXCEPTION(FAILED, "the call was returned without results"), {});
    return true;
  }
  const auto results = answer.getResults();
  const auto descriptors = results.getCapTable();
  if (descriptors.size() == 0) {
    listener_.answered(nullptr, results.getContent());
    return true;
  }
  DirectParty::Capabilities received;
  auto exception = kj::runCatchingExceptions([&] { received = party().receive(descriptors); });
  KJ_IF_MAYBE (thrown, exception) {
    listener_.answered(kj::mv(*thrown), {});
    return true;
  }
  capnp::ReaderCapabilityTable capabilities(kj::mv(received));
  listener_.answered(nullptr, capabilities.imbue(results.getContent()));
  return true;
}

void DirectQuestion::disconnected(const kj::Exception& why) {
  end();
  listener_.answered(kj::cp(why), {});
}

namespace {

using Answer = capnp::Response<capnp::AnyPointer>;

constexpr char kBrand = 0;

class Response final : public capnp::ResponseHook {
 public:
  explicit Response(DirectParty::Capabilities capabilities) : capabilities_(kj::mv(capabilities)) {}

  /// Returns: the results, which are in the message, with their capabilities.
  capnp::AnyPointer::Reader keep(capnp::AnyPointer::Reader results, DirectParty::Message message) {
    message_ = kj::mv(message);
    return capabilities_.imbue(results);
  }

 private:
  DirectParty::Message message_;
  capnp::ReaderCapabilityTable capabilities_;
};

/// A call that fulfils a promise, as an adapter of KJ's.
class PromisedAnswer final : private SentCall {
 public:
  PromisedAnswer(kj::PromiseFulfiller<Answer>& fulfiller, Sent sent)
      : SentCall(std::move(sent)), fulfiller_(fulfiller) {}

 private:
  void returned(DirectParty::Message& message, protocol::Return::Reader answer) override {
    auto exception = kj::runCatchingExceptions([&] { take(message, answer); });
    KJ_IF_MAYBE (failure, exception) {
      fulfiller_.reject(kj::mv(*failure));
    }
  }
  void disconnected(const kj::Exception& why) override {
    end();
    fulfiller_.reject(kj::cp(why));
  }

  void take(DirectParty::Message& message, protocol::Return::Reader answer) {
    end(answer);
    if (answer.isException()) return fulfiller_.reject(read_exception(answer.getException()));
    KJ_REQUIRE(answer.isResults(), "the call was returned without results");
    const auto results = answer.getResults();
    auto response = kj::heap<Response>(party().receive(results.getCapTable()));
    auto content = response->keep(results.getContent(), kj::mv(message));
    fulfiller_.fulfill({content, kj::mv(response)});
  }

  kj::PromiseFulfiller<Answer>& fulfiller_;
};

constexpr char kRequestBrand = 0;

class Request final : public RequestHookBase {
 public:
  Request(DirectParty& party, std::uint64_t words)
      : party_(kj::addRef(party)),
        builder_(words + kCallWords <= kInlineWords
                     ? capnp::MallocMessageBuilder(kj::arrayPtr(space_, kInlineWords))
                     : capnp::MallocMessageBuilder(static_cast<unsigned>(words + kCallWords))) {}

  capnp::AnyPointer::Builder init(CallTarget callee, std::uint64_t interface_id, std::uint16_t method) {
    call_ = init_call(builder_, 0, interface_id, method);
    callee.write(call_.initTarget());
    return capabilities_.imbue(call_.initParams().getContent());
  }

  /// Throws if it is larger than a frame, or the connection is over.
  SentCall::Sent transmit() {
    if (party_->stream() == nullptr) kj::throwFatalException(party_->why());
    const DirectNumber question = party_->new_question();
    call_.setQuestionId(question);
    auto given = party_->give(capabilities_.getTable(), call_.getParams());
    auto exception = kj::runCatchingExceptions([&] { send_message(*party_->stream(), builder_); });
    KJ_IF_MAYBE (failure, exception) {
      party_->take_back(given);
      kj::throwFatalException(kj::mv(*failure));
    }
    return {kj::addRef(*party_), question, std::move(given)};
  }

  capnp::RemotePromise<capnp::AnyPointer> send() override {
    auto nothing = capnp::newBrokenPipeline(
        KJ_EXCEPTION(UNIMPLEMENTED, "promise pipelining is not supported for this call"));
    return {ask(), capnp::AnyPointer::Pipeline(kj::mv(nothing))};
  }
  kj::Promise<void> sendStreaming() override { return ask().ignoreResult(); }
  const void* getBrand() override { return &kRequestBrand; }

 private:
  static constexpr std::size_t kInlineWords = 64;

  kj::Promise<Answer> ask() {
    return kj::evalNow([this] { return kj::newAdaptedPromise<Answer, PromisedAnswer>(transmit()); });
  }

  kj::Own<DirectParty> party_;
  capnp::word space_[kInlineWords] = {};
  capnp::MallocMessageBuilder builder_;
  capnp::BuilderCapabilityTable capabilities_;
  protocol::Call::Builder call_{nullptr};
};

}  // namespace

void CallTarget::write(protocol::MessageTarget::Builder target) const {
  if (is_import) return target.setImportedCap(number);
  const bool written = target.isPromisedAnswer() && target.getPromisedAnswer().hasTransform();
  auto answer = written ? target.getPromisedAnswer() : target.initPromisedAnswer();
  answer.setQuestionId(number);
  if (!written) answer.initTransform(1)[0].setGetPointerField(0);
}

DirectClient::~DirectClient() noexcept(false) {
  if (callee_.is_import) party_->give_back(callee_.number);
}

DirectClient* DirectClient::of(capnp::ClientHook& capability) {
  return capability.getBrand() == &kBrand ? &static_cast<DirectClient&>(capability) : nullptr;
}

const void* DirectClient::getBrand() { return &kBrand; }

SentCall::Sent DirectClient::send(capnp::RequestHook& request) {
  if (request.getBrand() != &kRequestBrand) KJ_FAIL_REQUIRE("a request to an unsupported kind of capability");
  return static_cast<Request&>(request).transmit();
}

capnp::Request<capnp::AnyPointer, capnp::AnyPointer> DirectClient::new_request(
    std::uint64_t interface_id, std::uint16_t method, kj::Maybe<capnp::MessageSize> size_hint) {
  std::uint64_t words = kShortMessageWords;
  KJ_IF_MAYBE (hint, size_hint) {
    words = hint->wordCount;
  }
  auto request = kj::heap<Request>(*party_, words);
  auto params = request->init(callee_, interface_id, method);
  return {params, kj::mv(request)};
}

capnp::ClientHook::VoidPromiseAndPipeline DirectClient::start_call(
    std::uint64_t interface_id, std::uint16_t method, kj::Own<capnp::CallContextHook>&& context) {
  const auto params = context->getParams();
  auto request = new_request(interface_id, method, params.targetSize());
  request.set(params);
  context->releaseParams();
  return context->directTailCall(capnp::RequestHook::from(kj::mv(request)));
}

}  // namespace holdfast::net
