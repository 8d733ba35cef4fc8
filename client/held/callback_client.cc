#include "holdfast/callback_client.h"

#include <utility>

#include "client/calls/config_requests.h"
#include "client/calls/registry_requests.h"
#include "client/calls/transaction_requests.h"
#include "client/client_impl.h"
#include "client/held/guards.h"
#include "client/held/operation.h"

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

template <typename Guard, typename Request>
CallbackClient::Cancel CallbackClient::acquire(Request request, Done<Guard> done) const {
  Result<sdk::LockWish> wish = Lock::Impl::prepare(std::move(request));
  if (wish && (wish->options.reentrant || wish->options.keep_waiting)) {
    wish = tl::unexpected(
        Error{Errc::kInvalidArgument, "lock \"" + wish->name +
                                          "\": an asynchronous request belongs to no thread, so it cannot "
                                          "use the options reentrant or keep_waiting"});
  }
  if (!wish) {
    done(tl::unexpected(std::move(wish.error())));
    return [] {};
  }
  auto start = [wish = *std::move(wish)](sdk::Engine& engine, sdk::CancelHook& hook) mutable {
    const std::uint64_t number = engine.next_number();
    wish.thread = number;  // the locks of other operations on the same thread do not enclose this request
    hook = [&engine, number] {
      if (auto* claim = engine.find<sdk::LockClaim>(number)) claim->cancel_wait();
    };
    return Lock::Impl::begin_claim(engine, number, std::move(wish));
  };
  auto granted = [runtime = runtime_, done = std::move(done)](Result<sdk::HeldLock> held) {
    if (!held) return done(tl::unexpected(std::move(held.error())));
    done(Guard(
        Lock(std::make_unique<Lock::Impl>(runtime, *std::move(held), OnDestruction::kReleaseInBackground))));
  };
  return sdk::start_operation<sdk::HeldLock>(runtime_, std::move(start), holdfast::Errc::kUnknown,
                                             std::move(granted));
}

CallbackClient::Cancel CallbackClient::lock(std::string name, LockOptions options, Done<Lock> done) const {
  return acquire<Lock>(sdk::LockWish{std::move(name), std::move(options)}, std::move(done));
}

CallbackClient::Cancel CallbackClient::campaign(std::string name, std::string value, LockOptions options,
                                                std::function<void()> on_asked_to_resign,
                                                Done<Leadership> done) const {
  return acquire<Leadership>(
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

}  // namespace holdfast::client
