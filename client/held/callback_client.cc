#include "holdfast/callback_client.h"

#include <utility>

#include "client/calls/config_requests.h"
#include "client/calls/registry_requests.h"
#include "client/calls/transaction_requests.h"
#include "client/client_impl.h"
#include "client/held/guards.h"

namespace holdfast::sdk {
namespace {

using CancelOperation = client::CallbackClient::Cancel;
/// Cancels the operation while it is running, and is empty otherwise. Thread: the I/O thread.
using CancelHook = std::function<void()>;

/// Runs a callback exactly once, also if the I/O thread ends before the operation does.
template <typename T>
class Completion {
 public:
  Completion(client::CallbackClient::Done<T> done, Errc if_cut_short)
      : done_(std::move(done)), if_cut_short_(if_cut_short) {}
  ~Completion() {
    if (done_) complete(tl::unexpected(Runtime::cut_short(if_cut_short_)));
  }
  Completion(const Completion&) = delete;
  Completion& operator=(const Completion&) = delete;

  void complete(client::Result<T> result) noexcept {
    try {
      std::exchange(done_, nullptr)(std::move(result));
    } catch (...) {
      // As with every callback of the client, an exception aborts only the callback.
    }
  }

 private:
  client::CallbackClient::Done<T> done_;
  const Errc if_cut_short_;
};

/// Runs `start(engine, cancel_hook)` on the I/O thread, and passes the result that it promises to `done`.
template <typename T, typename Start>
CancelOperation start_operation(const std::shared_ptr<Runtime>& runtime, Start start, Errc if_cut_short,
                                client::CallbackClient::Done<T> done) {
  auto completion =
      std::make_shared<Completion<T>>(std::move(done), if_cut_short);  // owners: the task's branches
  if (auto refused = runtime->on_io_thread() && !runtime->is_forked() ? std::nullopt : runtime->begin()) {
    completion->complete(tl::unexpected(*std::move(refused)));
    return [] {};
  }
  auto hook = std::make_shared<CancelHook>();  // owners: the task, and the function that cancels it
  runtime->post([start = std::move(start), completion = std::move(completion), hook](Engine& engine) mutable {
    auto task = kj::evalNow([&]() -> kj::Promise<Result<T>> { return start(engine, *hook); });
    engine.spawn(task.catch_([](kj::Exception&& exception) -> Result<T> {
                       return fail(Errc::kCorrupt, exception.getDescription().cStr());
                     })
                     .attach(kj::defer([hook] { *hook = nullptr; }))
                     .then([completion](Result<T> result) {
                       completion->complete(Runtime::to_public(std::move(result)));
                     }));
  });
  return [weak = std::weak_ptr(runtime), hook] {
    if (const auto alive = weak.lock()) {
      alive->post([hook](Engine&) {
        if (*hook) (*hook)();
      });
    }
  };
}

/// An operation that is cancelled by dropping its promise. `if_cancelled` is kUnknown for a write.
template <typename T>
CancelOperation start_call(const std::shared_ptr<Runtime>& runtime,
                           Callback<kj::Promise<Result<T>>(Engine&)> call, Errc if_cancelled,
                           client::CallbackClient::Done<T> done) {
  auto start = [call = std::move(call), if_cancelled](Engine& engine, CancelHook& hook) mutable {
    auto called = call(engine);
    auto cancelled = kj::newPromiseAndFulfiller<Result<T>>();
    hook = [&fulfiller = *cancelled.fulfiller, if_cancelled] {
      fulfiller.fulfill(fail(if_cancelled, if_cancelled == Errc::kUnknown
                                               ? "the call was cancelled, but it may have taken effect"
                                               : "the call was cancelled"));
    };
    return called.exclusiveJoin(kj::mv(cancelled.promise)).attach(kj::mv(cancelled.fulfiller));
  };
  return start_operation<T>(runtime, std::move(start), if_cancelled, std::move(done));
}

}  // namespace
}  // namespace holdfast::sdk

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
    done(Guard(Lock(std::make_unique<Lock::Impl>(runtime, *std::move(held),
                                                 Lock::Impl::OnDestruction::kReleaseInBackground))));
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
