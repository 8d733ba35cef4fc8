#pragma once

#include <kj/async.h>
#include <kj/list.h>

#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "base/served_level.h"
#include "base/time.h"
#include "client/cpp/calls/exchange.h"
#include "client/cpp/calls/stamps.h"
#include "client/cpp/link/link.h"
#include "client/cpp/session/retry.h"
#include "client/cpp/session/sequence.h"

namespace holdfast::sdk {

class Caller;

/// What every call says about itself.
struct Request {
  std::string what;  ///< "put \"a\"": begins the message of an error
  /// kNever becomes kStamped if the client has sessions.
  session::Repeat repeat = session::Repeat::kRead;
  Instant deadline = kNever;
  /// The request names a lease other than the session's, so lease_not_found may mean that one.
  bool names_lease = false;
  bool is_login = false;  ///< or carries a password itself: needs no login and no session
  std::uint16_t feature_level = kOldestServedLevel;  ///< that the member must support
};

/// Allows the request at members of every release. Only for the requests that operators need before an
/// upgrade.
inline Request for_any_release(Request request) {
  request.feature_level = {};
  return request;
}

/// How much of a call's remaining time one attempt may take.
Duration attempt_limit(Duration left, bool may_try_elsewhere);

/// One try at one member.
struct Attempt {
  Link& link;
  const std::string& token;  ///< empty: none
  milliseconds timeout{0};   ///< for the member to answer within
  session::Stamp stamp;
  /// An earlier attempt may have taken effect.
  bool repeated = false;

  void fill(schema::Call::Builder call) const;
};

/// One call from its first attempt to its outcome. What to do after each attempt is decided by
/// session::Retry.
///
///     begin --session, link--> sent --answer | silence--> decided --> over
///                ^------------- again, after a pause -------/
///
/// With a session and a link at hand, a call is one message out and one in, without a promise.
/// Thread: the I/O thread.
class Call : private net::DirectQuestion::Listener {
 public:
  KJ_DISALLOW_COPY(Call);

  /// It was sent and is not answered; `at` is the loop's time. Returns: when to look again.
  Instant check_silence(Instant at);

  kj::ListLink<Call> link;  ///< among those that were sent

 protected:
  Call(Caller& caller, Request request);
  /// Cancels it.
  ~Call() noexcept(false);
  /// May end the call at once.
  void begin();

  virtual Result<kj::Own<capnp::RequestHook>> prepare(const Attempt& attempt) = 0;
  /// Returns: the service's error, if it is one.
  virtual std::optional<Error> read(capnp::AnyPointer::Reader results) = 0;
  /// Last. Nullopt: it succeeded. Does not destroy the call.
  virtual void finish(std::optional<Error> error) = 0;

 private:
  struct Got;

  /// Runs `next` with what `promise` gives, unless the call is destroyed before.
  template <typename T, typename Next>
  void when(kj::Promise<T> promise, Next next);
  void attempt();
  void await_login();
  /// Returns: whether another attempt follows, because the file of the rejected secret is being rewritten.
  bool retry_after_rewrite(Errc code);
  void send();
  void answered(kj::Maybe<kj::Exception> failure, capnp::AnyPointer::Reader results) override;
  void lost(std::string why);
  void attempted(Got got);
  void ask_whose_lease(Got got);
  void decide(Got got);
  void give(std::optional<Error> error);
  Error named(Errc code, const std::string& message) const;
  Error unknown(const std::string& message) const;

  Caller& caller_;
  Request request_;
  session::Retry retry_;
  std::string last_answer_;      ///< the last error that a member gave
  bool has_suspected_ = false;   ///< an attempt has made its member suspect
  kj::Own<Stamps::Open> stamp_;  ///< null: none

  // Of the attempt under way.
  kj::Own<Link> link_;
  std::optional<net::DirectQuestion> question_;
  Duration limit_{0};
  Instant sent_at_;         ///< by the loop's clock
  int logins_ = 0;          ///< that refusals have led to
  Instant token_of_;        ///< when the last attempt took its token
  bool may_leave_ = false;  ///< there is time for another member, should this one be silent
  kj::Canceler waits_;      ///< for anything but an answer
};

/// A call as an adapter of KJ's. `ask(attempt)` makes the Exchange<T> of each attempt.
template <typename T, typename Ask>
class PromisedCall final : private Call {
 public:
  PromisedCall(kj::PromiseFulfiller<Result<T>>& fulfiller, Caller& caller, Request request, Ask ask)
      : Call(caller, std::move(request)), fulfiller_(fulfiller), ask_(std::move(ask)) {
    begin();
  }

 private:
  Result<kj::Own<capnp::RequestHook>> prepare(const Attempt& attempt) override {
    Exchange<T> exchange = ask_(attempt);
    read_ = std::move(exchange.read);
    if (auto taken = attempt.link.check_size(exchange.bytes); !taken) return fail(std::move(taken.error()));
    return std::move(exchange.request);
  }
  std::optional<Error> read(capnp::AnyPointer::Reader results) override {
    Result<T> result = read_(results);
    if (!result) return std::move(result.error());
    value_.emplace(std::move(*result));
    return std::nullopt;
  }
  void finish(std::optional<Error> error) override {
    if (error) return fulfiller_.fulfill(fail(std::move(*error)));
    fulfiller_.fulfill(std::move(*value_));
  }

  kj::PromiseFulfiller<Result<T>>& fulfiller_;
  Ask ask_;
  typename Exchange<T>::Read read_;  ///< of the last attempt
  std::optional<T> value_;
};

}  // namespace holdfast::sdk
