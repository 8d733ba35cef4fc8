#include "holdfast/callback_client.h"

#include <utility>

#include "client/cpp/calls/config_requests.h"
#include "client/cpp/calls/registry_requests.h"
#include "client/cpp/calls/transaction_requests.h"
#include "client/cpp/client_impl.h"
#include "client/cpp/held/guards.h"
#include "client/cpp/held/operation.h"

namespace holdfast::client {

CallbackClient::CallbackClient(Client& client) : runtime_(client.impl_->runtime) {}

CallbackClient::Cancel CallbackClient::put(std::string key, std::string value, PutOptions options,
                                           Done<std::uint64_t> done) const {
  auto call = [key = std::move(key), value = std::move(value), options](sdk::Engine& engine) mutable {
    return sdk::put(engine, std::move(key), std::move(value), options);
  };
  return sdk::start_call<std::uint64_t>(runtime_, std::move(call), holdfast::Errc::kUnknown, std::move(done));
}

CallbackClient::Cancel CallbackClient::get(std::string key, GetOptions options, Done<GetResult> done) const {
  auto call = [key = std::move(key), options](sdk::Engine& engine) { return sdk::get(engine, key, options); };
  return sdk::start_call<GetResult>(runtime_, std::move(call), holdfast::Errc::kCancelled, std::move(done));
}

CallbackClient::Cancel CallbackClient::remove(std::string key, DeleteOptions options,
                                              Done<DeleteResult> done) const {
  auto call = [key = std::move(key), options](sdk::Engine& engine) {
    return sdk::remove(engine, key, options);
  };
  return sdk::start_call<DeleteResult>(runtime_, std::move(call), holdfast::Errc::kUnknown, std::move(done));
}

CallbackClient::Cancel CallbackClient::transact(Transaction transaction, Done<TransactionResult> done) const {
  auto call = [transaction = std::move(transaction)](sdk::Engine& engine) mutable {
    return sdk::transact(engine, std::move(transaction));
  };
  return sdk::start_call<TransactionResult>(runtime_, std::move(call), holdfast::Errc::kUnknown,
                                            std::move(done));
}

CallbackClient::Cancel CallbackClient::resolve(std::string service, ResolveOptions options,
                                               Done<std::vector<Instance>> done) const {
  auto call = [service = std::move(service), options = std::move(options)](sdk::Engine& engine) {
    return sdk::resolve(engine, service, options);
  };
  return sdk::start_call<std::vector<Instance>>(runtime_, std::move(call), holdfast::Errc::kCancelled,
                                                std::move(done));
}

template <typename Guard>
CallbackClient::Cancel detail::LockAccess::acquire(const std::shared_ptr<sdk::Runtime>& runtime,
                                                   sdk::LockWish request, CallbackClient::Done<Guard> done) {
  const bool needs_thread =
      request.options.keep_waiting || (request.options.reentrant && request.options.inside == nullptr);
  Result<sdk::LockWish> wish = Lock::Impl::prepare(*runtime, std::move(request));
  if (wish && needs_thread) {
    wish = tl::unexpected(
        Error{Errc::kInvalidArgument, "lock \"" + wish->name +
                                          "\": an asynchronous request belongs to no thread, so it cannot "
                                          "use the option keep_waiting, or reentrant without inside"});
  }
  if (!wish) {
    done(tl::unexpected(std::move(wish.error())));
    return [] {};
  }
  auto start = [wish = *std::move(wish)](sdk::Engine& engine, sdk::CancelHook& hook) mutable {
    const std::uint64_t number = engine.next_number();
    hook = [&engine, number] {
      if (auto* claim = engine.find<sdk::LockClaim>(number)) claim->cancel_wait();
    };
    return Lock::Impl::begin_claim(engine, number, std::move(wish));
  };
  auto granted = [runtime, done = std::move(done)](Result<sdk::HeldLock> held) {
    if (!held) return done(tl::unexpected(std::move(held.error())));
    done(Guard(
        Lock(std::make_unique<Lock::Impl>(runtime, *std::move(held), OnDestruction::kReleaseInBackground))));
  };
  return sdk::start_operation<sdk::HeldLock>(runtime, std::move(start), holdfast::Errc::kUnknown,
                                             std::move(granted));
}

template CallbackClient::Cancel detail::LockAccess::acquire<Lock>(const std::shared_ptr<sdk::Runtime>&,
                                                                  sdk::LockWish, CallbackClient::Done<Lock>);
template CallbackClient::Cancel detail::LockAccess::acquire<Leadership>(const std::shared_ptr<sdk::Runtime>&,
                                                                        sdk::LockWish,
                                                                        CallbackClient::Done<Leadership>);

CallbackClient::Cancel CallbackClient::lock(std::string name, LockOptions options, Done<Lock> done) const {
  return detail::LockAccess::acquire<Lock>(runtime_, sdk::LockWish{std::move(name), std::move(options)},
                                           std::move(done));
}

CallbackClient::Cancel CallbackClient::campaign(std::string name, std::string value, LockOptions options,
                                                std::function<void()> on_asked_to_resign,
                                                Done<Leadership> done) const {
  return detail::LockAccess::acquire<Leadership>(
      runtime_,
      sdk::LockWish{std::move(name), std::move(options), std::move(value), std::move(on_asked_to_resign)},
      std::move(done));
}

CallbackClient::Cancel CallbackClient::transact(const Lock& lock, const Transaction& transaction,
                                                Done<TransactionResult> done) {
  auto call = lock.impl_->prepare_transact(transaction);
  if (!call) {
    done(tl::unexpected(std::move(call.error())));
    return [] {};
  }
  return sdk::start_call<TransactionResult>(lock.impl_->runtime(), *std::move(call), holdfast::Errc::kUnknown,
                                            std::move(done));
}

void CallbackClient::release(Lock lock, Done<void> done) {
  auto call = lock.impl_->prepare_release({});
  if (!call) return done(tl::unexpected(std::move(call.error())));
  sdk::start_call<void>(lock.impl_->runtime(), *std::move(call), holdfast::Errc::kUnknown, std::move(done));
}

CallbackClient::Cancel CallbackClient::wait_lost(const Lock& lock, Done<void> done) {
  const sdk::HeldLock& held = lock.impl_->held();
  auto call = [number = held.number,
               guard = held.guard](sdk::Engine& engine) -> kj::Promise<holdfast::Result<void>> {
    if (auto* claim = engine.find<sdk::LockClaim>(number)) return claim->wait_lost(guard);
    return sdk::LockClaim::released_before_loss();
  };
  return sdk::start_call<void>(lock.impl_->runtime(), call, holdfast::Errc::kCancelled, std::move(done));
}

CallbackClient::Cancel CallbackClient::proclaim(const Leadership& leadership, std::string value,
                                                Done<void> done) {
  const Lock::Impl& impl = *leadership.impl_;
  return sdk::start_call<void>(impl.runtime(), impl.prepare_proclaim(std::move(value)),
                               holdfast::Errc::kUnknown, std::move(done));
}

}  // namespace holdfast::client
