#include "holdfast/registration.h"

#include <algorithm>
#include <utility>

#include "base/end_reason.h"
#include "base/text.h"
#include "client/cpp/client_impl.h"
#include "client/cpp/clock.h"
#include "client/cpp/held/guards.h"
#include "client/cpp/held/operation.h"
#include "client/cpp/held/registration_keeper.h"
#include "client/cpp/runtime.h"

namespace holdfast::client {

namespace {

/// Returns: the operation that runs `ask(keeper)` on the I/O thread.
template <typename Ask>
auto with_keeper(std::uint64_t number, Ask ask) {
  return [number, ask = std::move(ask)](sdk::Engine& engine) -> kj::Promise<holdfast::Result<void>> {
    if (auto* keeper = engine.find<sdk::RegistrationKeeper>(number)) return ask(*keeper);
    return holdfast::Result<void>(
        fail(holdfast::Errc::kInstanceNotFound, "the instance is no longer registered"));
  };
}

/// Runs `ask(keeper)` on the I/O thread, and waits for its result.
template <typename Ask>
Result<void> ask_keeper(sdk::Runtime& runtime, std::uint64_t number, Ask ask) {
  return runtime.run<void>(with_keeper(number, std::move(ask)), holdfast::Errc::kUnknown);
}

/// Returns: the operation that registers the instance on the I/O thread.
auto with_new_keeper(std::string service, Instance instance, RegisterOptions options) {
  return [service = std::move(service), instance = std::move(instance),
          options = std::move(options)](sdk::Engine& engine) mutable {
    return engine
        .make<sdk::RegistrationKeeper>(engine.next_number(), std::move(service), std::move(instance),
                                       std::move(options))
        .begin();
  };
}

/// The check's function may use what its owner destroys next.
void await_check(const sdk::Runtime& runtime, const sdk::Registered& registered, milliseconds limit) {
  if (registered.checker) registered.checker->close(runtime.on_io_thread() ? milliseconds(0) : limit);
}

constexpr milliseconds kCheckEndLimit{1000};

}  // namespace

Result<Registration> Client::register_instance(std::string service, Instance instance,
                                               RegisterOptions options) {
  auto registered = impl_->runtime->run<sdk::Registered>(
      with_new_keeper(std::move(service), std::move(instance), std::move(options)), holdfast::Errc::kUnknown);
  if (!registered) return tl::unexpected(std::move(registered.error()));
  return Registration(std::make_unique<Registration::Impl>(impl_->runtime, *std::move(registered),
                                                           OnDestruction::kWaitForRelease));
}

Registration::Registration(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Registration::Registration(Registration&&) noexcept = default;
Registration& Registration::operator=(Registration&&) noexcept = default;
Registration::~Registration() = default;

Registration::Impl::Impl(std::shared_ptr<sdk::Runtime> runtime, sdk::Registered registered,
                         OnDestruction on_destruction)
    : runtime_(std::move(runtime)), registered_(std::move(registered)), on_destruction_(on_destruction) {}

Registration::Impl::~Impl() {
  if (over_) {
    return;
  }
  if (exception_.is_unwinding()) set_end_reason({EndReason::Kind::kFailed, "exception"});
  if (on_destruction_ == OnDestruction::kWaitForRelease && registered_.lease->is_safe() &&
      !runtime_->on_io_thread()) {
    static_cast<void>(deregister());
    return;
  }
  runtime_->post([number = registered_.number](sdk::Engine& engine) {
    if (auto* keeper = engine.find<sdk::RegistrationKeeper>(number)) {
      engine.spawn(keeper->end().ignoreResult());
    }
  });
  await_check(*runtime_, registered_, kCheckEndLimit);
}

void Registration::Impl::set_end_reason(EndReason reason) {
  exception_.reason_given();
  reason.text = utf8_prefix(reason.text, holdfast::EndReason::kMaxTextBytes);
  runtime_->post([number = registered_.number, reason = std::move(reason)](sdk::Engine& engine) {
    if (auto* keeper = engine.find<sdk::RegistrationKeeper>(number)) keeper->set_end_reason(reason);
  });
}

Result<void> Registration::Impl::prepare_deregister() {
  if (!std::exchange(over_, true)) return {};
  return tl::unexpected(Error{Errc::kInstanceNotFound, "the instance was already deregistered"});
}

Result<void> Registration::Impl::deregister(std::optional<milliseconds> limit) {
  if (auto prepared = prepare_deregister(); !prepared) return prepared;
  const Instant until = sdk::now() + std::min(limit.value_or(kCheckEndLimit), kCheckEndLimit);
  auto done = ask_keeper(*runtime_, registered_.number,
                         [limit](sdk::RegistrationKeeper& keeper) { return keeper.end(limit); });
  await_check(*runtime_, registered_, std::chrono::duration_cast<milliseconds>(until - sdk::now()));
  return done;
}

const std::string& Registration::service() const { return impl_->registered().service; }
LeaseId Registration::lease() const { return {impl_->registered().lease->lease().value()}; }
milliseconds Registration::safe_for() const {
  return std::chrono::duration_cast<milliseconds>(impl_->registered().lease->safe_for());
}
bool Registration::wait_lost(milliseconds limit) const {
  return impl_->registered().lease->wait_lost(sdk::clamp_limit(limit));
}

Result<void> Registration::mark(Health health, std::string note) {
  return ask_keeper(*impl_->runtime(), impl_->registered().number,
                    [result = CheckResult{health, std::move(note)}](sdk::RegistrationKeeper& keeper) {
                      return keeper.mark(result);
                    });
}

Result<void> Registration::update(Instance instance) {
  return ask_keeper(
      *impl_->runtime(), impl_->registered().number,
      [instance = std::move(instance)](sdk::RegistrationKeeper& keeper) { return keeper.update(instance); });
}

void Registration::set_end_reason(EndReason reason) { impl_->set_end_reason(std::move(reason)); }
Result<void> Registration::deregister() { return impl_->deregister(); }
Result<void> Registration::deregister(milliseconds limit) {
  return impl_->deregister(sdk::clamp_limit(limit));
}

Result<void> Registration::drain(milliseconds wait, const std::stop_token& stop) {
  if (wait < milliseconds(0))
    return tl::unexpected(Error{Errc::kInvalidArgument, "drain: the wait must be zero or more"});
  if (auto refused = impl_->runtime()->begin()) return tl::unexpected(*std::move(refused));
  Result<void> deregistered = deregister();
  if (wait_for_stop(stop, wait) && deregistered)
    return tl::unexpected(Error{Errc::kCancelled, "drain: the wait was cancelled"});
  return deregistered;
}

void CallbackClient::register_instance(std::string service, Instance instance, RegisterOptions options,
                                       Done<Registration> done) const {
  auto finish = [runtime = runtime_, done = std::move(done)](Result<sdk::Registered> registered) {
    if (!registered) return done(tl::unexpected(std::move(registered.error())));
    done(Registration(std::make_unique<Registration::Impl>(runtime, *std::move(registered),
                                                           OnDestruction::kReleaseInBackground)));
  };
  sdk::start_call<sdk::Registered>(
      runtime_, with_new_keeper(std::move(service), std::move(instance), std::move(options)),
      holdfast::Errc::kUnknown, std::move(finish));
}

void CallbackClient::mark(Registration& registration, Health health, std::string note, Done<void> done) {
  const Registration::Impl& impl = *registration.impl_;
  auto send = [result = CheckResult{health, std::move(note)}](sdk::RegistrationKeeper& keeper) {
    return keeper.mark(result);
  };
  sdk::start_call<void>(impl.runtime(), with_keeper(impl.registered().number, std::move(send)),
                        holdfast::Errc::kUnknown, std::move(done));
}

CallbackClient::Cancel CallbackClient::update(Registration& registration, Instance instance,
                                              Done<void> done) {
  const Registration::Impl& impl = *registration.impl_;
  auto send = [instance = std::move(instance)](sdk::RegistrationKeeper& keeper) {
    return keeper.update(instance);
  };
  // The keeper must learn the result even if the caller stops waiting for it.
  auto call = [start = with_keeper(impl.registered().number, std::move(send))](sdk::Engine& engine) {
    auto updated = start(engine).fork();
    engine.spawn(updated.addBranch().ignoreResult());
    return updated.addBranch();
  };
  return sdk::start_call<void>(impl.runtime(), std::move(call), holdfast::Errc::kUnknown, std::move(done));
}

void CallbackClient::deregister(Registration registration, Done<void> done) {
  Registration::Impl& impl = *registration.impl_;
  if (auto prepared = impl.prepare_deregister(); !prepared) return done(std::move(prepared));
  const auto end = [](sdk::RegistrationKeeper& keeper) { return keeper.end(); };
  sdk::start_call<void>(impl.runtime(), with_keeper(impl.registered().number, end), holdfast::Errc::kUnknown,
                        std::move(done));
}

}  // namespace holdfast::client
