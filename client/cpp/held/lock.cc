#include "holdfast/lock.h"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <exception>
#include <utility>

#include <limits>
#include "base/end_reason.h"
#include "base/text.h"
#include "client/cpp/calls/lock_requests.h"
#include "client/cpp/calls/transaction_requests.h"
#include "client/cpp/client_impl.h"
#include "client/cpp/clock.h"
#include "client/cpp/held/guards.h"
#include "client/cpp/held/lock_claim.h"
#include "client/cpp/owner_process.h"
#include "client/cpp/runtime.h"
#include "holdfast/election.h"

namespace holdfast::client {

namespace {

/// How often a waiting lock() asks whether to go on.
constexpr milliseconds kAskInterval{100};
constexpr std::size_t kMostOuterLeases = 16;

milliseconds in_ms(Duration duration) { return std::chrono::duration_cast<milliseconds>(duration); }

tl::unexpected<Error> wrong_options(const std::string& name, const std::string& why) {
  return tl::unexpected(Error{Errc::kInvalidArgument, "lock \"" + name + "\": " + why});
}

tl::unexpected<Error> not_held(const std::string& name, const char* why) {
  return tl::unexpected(Error{Errc::kNotHolder, "lock \"" + name + "\" " + why});
}

}  // namespace

std::vector<LeaseId> outer_leases() {
  const char* const inner = std::getenv("HOLDFAST_LEASE");
  if (inner == nullptr || *inner == '\0') return {};
  const char* const others = std::getenv("HOLDFAST_OUTER_LEASES");
  std::vector<LeaseId> leases;
  for (const std::string& text : split_list(std::string(inner) + "," + (others == nullptr ? "" : others))) {
    if (const auto lease = parse_lease(text); lease && leases.size() < kMostOuterLeases)
      leases.push_back(*lease);
  }
  return leases;
}

Result<Lock> Client::lock(std::string name, LockOptions options) {
  return Lock::Impl::acquire(impl_->runtime, {std::move(name), std::move(options)});
}

Result<Leadership> Client::campaign(std::string name, std::string value, LockOptions options,
                                    std::function<void()> on_asked_to_resign) {
  return Lock::Impl::acquire(impl_->runtime, {std::move(name), std::move(options), std::move(value),
                                              std::move(on_asked_to_resign)})
      .map([](Lock lock) { return Leadership(std::move(lock)); });
}

Result<sdk::LockWish> Lock::Impl::prepare(const sdk::Runtime& runtime, sdk::LockWish wish) {
  const std::string& name = wish.name;
  LockOptions& options = wish.options;
  if (wish.value) {
    if (options.shared || options.permits != 0 || options.reentrant || options.at_least != milliseconds(0) ||
        options.at_most != milliseconds(0)) {
      return wrong_options(
          name,
          "an election candidate cannot use the options shared, permits, reentrant, at_least or at_most");
    }
    options.outlast_outages = true;
  }
  if (options.shared && options.permits != 0)
    return wrong_options(name, "the options shared and permits cannot be combined");
  if (options.reentrant && !options.once.empty())
    return wrong_options(name, "the options once and reentrant cannot be combined");
  if (options.at_least < milliseconds(0))
    return wrong_options(name, "the option at_least cannot be negative");
  if (options.keep < milliseconds(0)) return wrong_options(name, "the option keep cannot be negative");
  if (options.at_most < milliseconds(0)) return wrong_options(name, "the option at_most cannot be negative");
  if (const Lock* const inside = std::exchange(options.inside, nullptr)) {
    const Impl* const outer = inside->impl_.get();
    if (outer == nullptr || outer->runtime_.get() != &runtime)
      return wrong_options(name,
                           "the option inside must point to a lock of the same client that was not moved");
    wish.outer = outer->held_.outer;
    if (!outer->released_) wish.outer.push_back(outer->held_.number);
  }
  for (const LeaseId lease : outer_leases()) wish.around.emplace_back(lease.value);
  wish.inside = wish.around;
  if (const char* const held = wish.inside.empty() ? nullptr : std::getenv("HOLDFAST_LOCK"))
    wish.enclosing_lock = held;
  return wish;
}

kj::Promise<holdfast::Result<sdk::HeldLock>> Lock::Impl::begin_claim(sdk::Engine& engine,
                                                                     std::uint64_t number,
                                                                     sdk::LockWish wish) {
  std::erase_if(wish.outer, [&engine](std::uint64_t outer) { return !engine.find<sdk::LockClaim>(outer); });
  if (wish.options.reentrant) {
    for (const std::uint64_t outer : wish.outer) {
      auto& claim = *engine.find<sdk::LockClaim>(outer);
      if (claim.guards_any_of(wish)) return claim.enter_again(number, wish);
    }
    if (const auto own = engine.held_locks().own_holder(wish.claim())) {
      return engine.find<sdk::LockClaim>(*own)->enter_again(number, wish);
    }
  }
  if (wish.options.owner.empty()) wish.options.owner = engine.default_owner();
  return engine.make<sdk::LockClaim>(number, std::move(wish)).acquire();
}

/// `runtime` is a copy: another thread may close the client while this one waits.
Result<Lock> Lock::Impl::acquire(std::shared_ptr<sdk::Runtime> runtime, sdk::LockWish wish) {
  auto prepared = prepare(*runtime, std::move(wish));
  if (!prepared) return tl::unexpected(std::move(prepared.error()));
  wish = *std::move(prepared);
  if (auto refused = runtime->begin()) {
    return tl::unexpected(std::move(*refused));
  }
  const auto keep_waiting = wish.options.keep_waiting;
  wish.thread = sdk::number_of_this_thread();
  auto number = std::make_shared<std::atomic<std::uint64_t>>(0);  // owners: this call and the task's start
  const auto awaited =
      runtime->launch<sdk::HeldLock>([wish = std::move(wish), number](sdk::Engine& engine) mutable {
        *number = engine.next_number();
        return begin_claim(engine, *number, std::move(wish));
      });
  std::exception_ptr thrown;
  while (keep_waiting && !awaited->wait(kAskInterval)) {
    try {
      if (keep_waiting()) continue;
    } catch (...) {
      thrown = std::current_exception();
    }
    runtime->post([number](sdk::Engine& engine) {
      if (auto* claim = engine.find<sdk::LockClaim>(*number)) {
        claim->cancel_wait();
      }
    });
    break;
  }
  auto held = runtime->finish(*awaited, holdfast::Errc::kUnknown).map([&](sdk::HeldLock granted) {
    return Lock(std::make_unique<Impl>(runtime, std::move(granted)));
  });
  if (thrown) {
    if (held) static_cast<void>(held->cancel());  // granted in the meantime, but the work never starts
    std::rethrow_exception(thrown);
  }
  return held;
}

void Client::cancel_waiting_locks() {
  impl_->runtime->post([](sdk::Engine& engine) { engine.cancel_waits(); });
}

Lock::Lock(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Lock::Lock(Lock&&) noexcept = default;
Lock& Lock::operator=(Lock&&) noexcept = default;
Lock::~Lock() = default;

Lock::Impl::Impl(std::shared_ptr<sdk::Runtime> runtime, sdk::HeldLock held, OnDestruction on_destruction)
    : runtime_(std::move(runtime)), held_(std::move(held)), on_destruction_(on_destruction) {}

Lock::Impl::~Impl() {
  if (released_) {
    return;
  }
  if (exception_.is_unwinding()) set_end_reason({EndReason::Kind::kFailed, "exception"});
  if (on_destruction_ == OnDestruction::kWaitForRelease && held_.lease->is_safe() &&
      !runtime_->on_io_thread()) {
    // So that the lock is free, also for this client, when the guard is gone.
    static_cast<void>(release());
    return;
  }
  runtime_->post([number = held_.number, guard = held_.guard](sdk::Engine& engine) {
    if (auto* claim = engine.find<sdk::LockClaim>(number)) {
      engine.spawn(claim->release(guard, {}).ignoreResult());
    }
  });
}

void Lock::Impl::set_end_reason(EndReason reason) {
  exception_.reason_given();
  if (released_) return;
  reason.text = utf8_prefix(reason.text, holdfast::EndReason::kMaxTextBytes);
  runtime_->post([number = held_.number, reason = std::move(reason)](sdk::Engine& engine) {
    if (auto* claim = engine.find<sdk::LockClaim>(number)) claim->set_end_reason(reason);
  });
}

Result<void> Lock::Impl::release(sdk::ReleaseOptions options) {
  return prepare_release(std::move(options)).and_then([this](Start<void> start) {
    return runtime_->run<void>(std::move(start), holdfast::Errc::kUnknown);
  });
}

Result<Lock::Impl::Start<void>> Lock::Impl::prepare_release(sdk::ReleaseOptions options) {
  if (released_.exchange(true)) return not_held(held_.name, "was already released");
  return [number = held_.number, guard = held_.guard,
          options = std::move(options)](sdk::Engine& engine) -> kj::Promise<holdfast::Result<void>> {
    if (auto* claim = engine.find<sdk::LockClaim>(number)) {
      return claim->release(guard, options);
    }
    return holdfast::Result<void>(fail(holdfast::Errc::kNotHolder, "the lock is not held"));
  };
}

/// The caller's transaction is nested, so that a failed fencing check differs from a failed comparison.
Result<Lock::Impl::Start<TransactionResult>> Lock::Impl::prepare_transact(
    const Transaction& transaction) const {
  if (safe_for() <= Duration(0))
    return not_held(held_.name, "was lost or released, so the transaction did not run");
  using Transacted = holdfast::Result<TransactionResult>;
  const Token token = held_.token();
  Transaction fenced{.compares = {holds_lock(held_.name, token.value())}, .then = {transaction}};
  return [name = held_.name, number = held_.number, token,
          fenced = std::move(fenced)](sdk::Engine& engine) mutable -> kj::Promise<Transacted> {
    return sdk::transact(engine, std::move(fenced))
        .then([&engine, name, number, token](Transacted outer) -> Transacted {
          if (!outer) return outer;
          if (!outer->succeeded) {
            if (auto* claim = engine.find<sdk::LockClaim>(number)) claim->token_rejected(token);
            return fail(holdfast::Errc::kNotHolder,
                        "lock \"" + name + "\" was lost, so the transaction did not run");
          }
          TransactionResult inner = std::move(outer->steps.at(0).transaction.at(0));
          inner.revision = outer->revision;
          return inner;
        });
  };
}

LeaseId Lock::Impl::expose_lease() {
  held_.lease->expose();
  if (!released_) is_lease_exposed_ = true;
  // After the release, another lock may be using the lease. The substitute is not zero, because a put under
  // an ended lease must fail.
  return {is_lease_exposed_ ? held_.lease->lease().value() : std::numeric_limits<std::uint64_t>::max()};
}

Lock::Impl::Start<void> Lock::Impl::prepare_proclaim(std::string value) const {
  return [name = held_.name, number = held_.number, token = held_.token(),
          value = std::move(value)](sdk::Engine& engine) {
    return sdk::proclaim(engine, name, token, value)
        .then([&engine, number, value](holdfast::Result<std::uint64_t> revision) -> holdfast::Result<void> {
          if (!revision) return fail(std::move(revision.error()));
          if (auto* claim = engine.find<sdk::LockClaim>(number)) claim->proclaimed({value, *revision});
          return {};
        });
  };
}

const std::string& Lock::name() const { return impl_->held().name; }
std::uint64_t Lock::token() const { return impl_->held().token().value(); }
LeaseId Lock::lease() const { return impl_->expose_lease(); }
bool Lock::is_nested() const { return impl_->held().is_nested; }
bool Lock::is_safe() const { return impl_->safe_for() > Duration(0); }
milliseconds Lock::safe_for() const { return in_ms(impl_->safe_for()); }
bool Lock::wait_lost(milliseconds limit) const {
  return impl_->held().lease->wait_lost(sdk::clamp_limit(limit));
}
std::optional<Error> Lock::loss() const {
  const auto why = impl_->held().lease->loss();
  return why ? std::optional(sdk::to_public(*why)) : std::nullopt;
}
Result<TransactionResult> Lock::transact(const Transaction& transaction) const {
  return impl_->prepare_transact(transaction).and_then([this](Impl::Start<TransactionResult> start) {
    return impl_->runtime()->run<TransactionResult>(std::move(start), holdfast::Errc::kUnknown);
  });
}
void Lock::set_end_reason(EndReason reason) { impl_->set_end_reason(std::move(reason)); }
bool Lock::has_end_reason() const { return impl_->has_end_reason(); }
Result<void> Lock::release() { return impl_->release(); }
Result<void> Lock::cancel() { return impl_->release({.cancel = true}); }

Result<void> Leadership::proclaim(std::string value) {
  return impl_->runtime()->run<void>(impl_->prepare_proclaim(std::move(value)), holdfast::Errc::kUnknown);
}
Result<void> Leadership::hand_to(std::string successor) { return impl_->release({std::move(successor)}); }

}  // namespace holdfast::client
