#pragma once

#include <kj/async.h>

#include <memory>
#include <optional>

#include "base/result.h"
#include "client/cpp/link/engine.h"
#include "client/cpp/session/retry.h"
#include "schema/api.capnp.h"

namespace holdfast::sdk {

/// The pause before a copy that was denied tries again. `previous` is zero after the first denial.
milliseconds pause_after_denial(milliseconds previous);

/// A watch as the service sees it, begun anew at another member whenever the one that served it fails. What
/// is watched, and where it goes on, is the derived class's. Thread: the I/O thread.
class Subscription : public Task {
 public:
  ~Subscription() noexcept(false) override;

  enum class IfUnavailable { kGiveUp, kGoOn };
  /// Done when a member has begun to serve it. Errors: what cannot be recovered from; kUnavailable in time.
  kj::Promise<Result<void>> begin(IfUnavailable if_unavailable = IfUnavailable::kGiveUp);
  /// As begin(), but keeps trying without a deadline, and passes a permanent error to finish().
  void begin_in_background();
  /// No more events; discards the task.
  void stop();
  void close() override;

 protected:
  Subscription(Engine& engine, std::uint64_t number, std::string what);

  /// Asks a member to serve it from where it stands. Returns: what keeps it served.
  virtual kj::Promise<Result<schema::Handle::Client>> subscribe(const Attempt& attempt) = 0;
  /// Events of a former member are not to be taken any more.
  virtual void unsubscribed() = 0;
  /// It is over for good: the user gets this after the events that came before.
  virtual void finish(Error error) = 0;
  /// An open watch has lost its permission. Returns: true to keep trying instead of calling finish().
  virtual bool outlasts_denial(const Error& /*error*/) { return false; }
  /// Called for each failed attempt, whether or not another attempt follows.
  virtual void attempt_failed(const Error& /*error*/) {}

  /// The member ends the watch.
  void ended(Error error);
  Engine& engine() { return engine_; }

 private:
  void start_serving();
  kj::Promise<void> serve();
  kj::Promise<void> serve_over(kj::Own<Link> link);
  milliseconds attempt_timeout() const;
  kj::Promise<LinkFailure> member_failed(Link& link);
  kj::Promise<void> again(Link* link, Error error,
                          session::MemberAction action = session::MemberAction::kStay);
  void give_up(Error error);

  Engine& engine_;
  const std::uint64_t number_;
  const std::string what_;

  bool over_ = false;
  bool begun_ = false;
  IfUnavailable if_unavailable_ = IfUnavailable::kGiveUp;
  Instant sent_at_ = kNever;  ///< of the last request to a member
  Instant served_since_ = kNever;
  milliseconds denial_pause_{0};
  std::size_t rejections_ = 0;  ///< the failed attempts since a member had no capacity for the watch
  session::Retry retry_;
  kj::Own<kj::PromiseFulfiller<Result<void>>> beginning_;  ///< null once begin() is done
  kj::Own<kj::PromiseFulfiller<Error>> member_ended_;
  kj::Promise<void> serving_;
};

}  // namespace holdfast::sdk
