#include <algorithm>
#include <iterator>
#include <mutex>
#include <utility>
#include <variant>

#include "base/instance_choice.h"
#include "client/cpp/client_impl.h"
#include "client/cpp/clock.h"
#include "client/cpp/held/config_watch.h"
#include "client/cpp/held/guards.h"
#include "client/cpp/held/pending_read.h"
#include "client/cpp/held/registry_view.h"
#include "client/cpp/held/registry_watch.h"
#include "client/cpp/runtime.h"
#include "holdfast/watch.h"

namespace holdfast::client {

namespace {

/// The limit for the events that the application has not read yet.
constexpr std::size_t kWatchQueueBytes = 1 << 20;

std::optional<Instant> deadline_after(std::optional<milliseconds> limit) {
  if (!limit) {
    return std::nullopt;
  }
  return sdk::now() + sdk::clamp_limit(*limit);
}

/// Of a wait without a limit, which ends with something or an error.
template <typename T>
Result<T> certain(Result<std::optional<T>> waited_for) {
  if (!waited_for) {
    return tl::unexpected(std::move(waited_for.error()));
  }
  return std::move(**waited_for);
}

/// What a watch of instances hands from the I/O thread to the thread that asks for it.
struct SharedView {
  explicit SharedView(const ResolveOptions& options) : view(options) {}
  bool is_forked() const { return news.is_forked(); }

  sdk::EventQueue<std::monostate> news{1, [] {}};  ///< has an item after an update
  std::mutex mutex;
  sdk::RegistryView view;  ///< guarded by the mutex
};

class ViewUpdater final : public sdk::RegistryWatch {
 public:
  ViewUpdater(sdk::Engine& engine, std::uint64_t number, Wish wish, std::shared_ptr<SharedView> shared)
      : RegistryWatch(engine, number, std::move(wish)), shared_(std::move(shared)) {}

 private:
  void take(sdk::RegistryUpdate update) override {
    {
      const std::lock_guard guard(shared_->mutex);
      shared_->view.apply(update);
    }
    shared_->news.replace({});
  }
  void finish(holdfast::Error error) override { shared_->news.finish(sdk::to_public(std::move(error))); }

  const std::shared_ptr<SharedView> shared_;  // owners: this task and its guard
};

/// What ServiceWatch and ServicesWatch are made of.
class ViewReader {
 public:
  ViewReader(std::shared_ptr<sdk::Runtime> runtime, const ResolveOptions& options)
      : runtime_(std::move(runtime)),
        near_(options.near),
        shared_(sdk::make_fork_safe<SharedView>(options)) {}
  ~ViewReader() {
    cancel();
    runtime_->post([number = number_](sdk::Engine& engine) {
      if (auto* watch = engine.find<ViewUpdater>(number)) watch->stop();
    });
  }
  ViewReader(const ViewReader&) = delete;
  ViewReader& operator=(const ViewReader&) = delete;

  Result<void> begin(const sdk::RegistryWatch::Wish& wish) {
    return runtime_->run<void>([this, &wish](sdk::Engine& engine) { return begin(engine, wish); });
  }

  /// Thread: the I/O thread.
  kj::Promise<holdfast::Result<void>> begin(sdk::Engine& engine, const sdk::RegistryWatch::Wish& wish) {
    number_ = engine.next_number();
    return engine.make<ViewUpdater>(number_, wish, shared_).begin();
  }

  Result<std::optional<std::vector<ServiceInstances>>> next_services(std::optional<milliseconds> limit) {
    const auto changed = wait(limit, &sdk::RegistryView::take_changed);
    if (!changed) return tl::unexpected(changed.error());
    const auto& lists = *changed;
    if (!lists) return std::nullopt;
    std::vector<ServiceInstances> services;
    for (const auto& [service, instances] : *lists) services.push_back({service, copy_of(instances)});
    return services;
  }

  Result<std::optional<std::vector<Instance>>> next_instances(std::optional<milliseconds> limit) {
    const auto changed = wait(limit, &sdk::RegistryView::take_all);
    if (!changed) return tl::unexpected(changed.error());
    const auto& instances = *changed;
    if (!instances) return std::nullopt;
    return copy_of(*instances);
  }

  void cancel() { shared_->news.cancel(); }
  void notify_once(std::function<void()> wake) { shared_->news.notify_once(std::move(wake)); }
  const std::shared_ptr<sdk::Runtime>& runtime() const { return runtime_; }

 private:
  template <typename T>
  Result<std::optional<T>> wait(std::optional<milliseconds> limit,
                                std::optional<T> (sdk::RegistryView::*take)()) {
    const WaitLimit wait(limit);
    for (;;) {
      const auto news = shared_->news.pop(wait.left());
      if (!news) return tl::unexpected(news.error());
      if (!*news) return std::nullopt;
      const std::lock_guard guard(shared_->mutex);
      if (auto changed = (shared_->view.*take)()) return changed;
    }
  }

  std::vector<Instance> copy_of(const std::vector<sdk::SharedInstance>& shared) const {
    std::vector<Instance> instances;
    instances.reserve(shared.size());
    for (const sdk::SharedInstance& instance : shared) instances.push_back(*instance);
    sort_nearest_first(instances, near_);
    return instances;
  }

  const std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client and its guards
  const std::string near_;
  const std::shared_ptr<SharedView> shared_;  // owners: this guard and its task on the I/O thread
  std::uint64_t number_ = 0;
};

}  // namespace

WaitLimit::WaitLimit(std::optional<milliseconds> limit) : deadline_(deadline_after(limit)) {}

std::optional<Duration> WaitLimit::left() const {
  if (!deadline_) {
    return std::nullopt;
  }
  return std::max<Duration>(*deadline_ - sdk::now(), Duration(0));
}

Watch::Watch(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Watch::Watch(Watch&&) noexcept = default;
Watch& Watch::operator=(Watch&&) noexcept = default;
Watch::~Watch() = default;

Result<Watch> Client::watch(std::string_view key, WatchOptions options) {
  auto impl = std::make_shared<Watch::Impl>(impl_->runtime);
  const auto begun = impl->runtime()->run<void>(
      [&](sdk::Engine& engine) { return impl->begin(engine, std::string(key), options); });
  return begun.map([&impl] { return Watch(std::move(impl)); });
}

CallbackClient::Cancel CallbackClient::watch(std::string key, WatchOptions options, Done<Watch> done) const {
  auto impl = std::make_shared<Watch::Impl>(runtime_);
  auto call = [&reader = *impl, key = std::move(key), options](sdk::Engine& engine) {
    return reader.begin(engine, key, options);
  };
  auto begun = [impl = std::move(impl), done = std::move(done)](const Result<void>& result) mutable {
    done(result.map([&impl] { return Watch(std::move(impl)); }));
  };
  return sdk::start_call<void>(runtime_, std::move(call), holdfast::Errc::kCancelled, std::move(begun));
}

CallbackClient::Cancel CallbackClient::next_revision(Watch& watch, Done<WatchedRevision> done) {
  return sdk::PendingRead<WatchedRevision, Watch::Impl>::start(watch.impl_, &Watch::Impl::next_revision,
                                                               std::move(done));
}

kj::Promise<holdfast::Result<void>> Watch::Impl::begin(sdk::Engine& engine, const std::string& key,
                                                       WatchOptions options) {
  number_ = engine.next_number();
  // Only this object reads from the queue, so the runtime exists whenever the function runs.
  queue_ = sdk::make_fork_safe<sdk::WatchQueue>(kWatchQueueBytes, [&runtime = *runtime_, number = number_] {
    runtime.post([number](sdk::Engine& running) {
      if (auto* watch = running.find<sdk::ConfigWatch>(number)) watch->on_room();
    });
  });
  auto& watch = engine.make<sdk::QueuedWatch>(number_, key, options, queue_);
  return watch.begin().then([this, &watch](holdfast::Result<void> done) {
    if (done) start_ = watch.start().value();
    return done;
  });
}

Watch::Impl::~Impl() {
  if (!queue_) return;
  cancel();
  runtime_->post([number = number_](sdk::Engine& engine) {
    if (auto* watch = engine.find<sdk::ConfigWatch>(number)) {
      watch->stop();
    }
  });
}

std::uint64_t Watch::start_revision() const { return impl_->start(); }

Result<std::optional<WatchEvent>> Watch::Impl::next(std::optional<milliseconds> limit) {
  if (!begun_.empty()) {
    std::optional<WatchEvent> event(std::move(begun_.front()));
    begun_.pop_front();
    return event;
  }
  const WaitLimit wait(limit);
  for (;;) {
    auto told = queue_->pop(wait.left());
    if (!told) {
      return tl::unexpected(std::move(told.error()));
    }
    if (!*told) {
      return std::optional<WatchEvent>();
    }
    if ((*told)->event) {
      return std::move((*told)->event);
    }
  }
}

Result<std::optional<WatchedRevision>> Watch::Impl::next_revision(std::optional<milliseconds> limit) {
  const WaitLimit wait(limit);
  for (;;) {
    auto told = queue_->pop(wait.left());
    if (!told) {
      return tl::unexpected(std::move(told.error()));
    }
    if (!*told) {
      return std::optional<WatchedRevision>();
    }
    const std::uint64_t seen = (*told)->seen;
    if ((*told)->event) {
      begun_.push_back(std::move(*(*told)->event));
    }
    if (begun_.empty()) {
      return std::optional<WatchedRevision>({seen, {}});
    }
    const std::uint64_t revision = begun_.back().entry.mod_revision;
    if (seen >= revision) {
      std::vector<WatchEvent> events(std::make_move_iterator(begun_.begin()),
                                     std::make_move_iterator(begun_.end()));
      begun_.clear();
      return std::optional<WatchedRevision>({revision, std::move(events)});
    }
  }
}

Result<WatchEvent> Watch::next() { return certain(impl_->next(std::nullopt)); }

Result<std::optional<WatchEvent>> Watch::next(milliseconds limit) { return impl_->next(limit); }

Result<WatchedRevision> Watch::next_revision() { return certain(impl_->next_revision(std::nullopt)); }

Result<std::optional<WatchedRevision>> Watch::next_revision(milliseconds limit) {
  return impl_->next_revision(limit);
}

void Watch::cancel() { impl_->cancel(); }

class ServiceWatch::Impl : public ViewReader {
 public:
  using ViewReader::ViewReader;
};

Result<ServiceWatch> Client::watch_service(std::string service, ResolveOptions options) {
  auto watch = std::make_shared<ServiceWatch::Impl>(impl_->runtime, options);
  const auto begun = watch->begin({.service = std::move(service), .is_linearizable = false});
  if (!begun) return tl::unexpected(begun.error());
  return ServiceWatch(std::move(watch));
}

CallbackClient::Cancel CallbackClient::watch_service(std::string service, ResolveOptions options,
                                                     Done<ServiceWatch> done) const {
  auto impl = std::make_shared<ServiceWatch::Impl>(runtime_, options);
  auto call = [&reader = *impl, service = std::move(service)](sdk::Engine& engine) {
    return reader.begin(engine, {.service = service, .is_linearizable = false});
  };
  auto begun = [impl = std::move(impl), done = std::move(done)](const Result<void>& result) mutable {
    done(result.map([&impl] { return ServiceWatch(std::move(impl)); }));
  };
  return sdk::start_call<void>(runtime_, std::move(call), holdfast::Errc::kCancelled, std::move(begun));
}

CallbackClient::Cancel CallbackClient::next(ServiceWatch& watch, Done<std::vector<Instance>> done) {
  return sdk::PendingRead<std::vector<Instance>, ViewReader>::start(watch.impl_, &ViewReader::next_instances,
                                                                    std::move(done));
}

ServiceWatch::ServiceWatch(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
ServiceWatch::ServiceWatch(ServiceWatch&&) noexcept = default;
ServiceWatch& ServiceWatch::operator=(ServiceWatch&&) noexcept = default;
ServiceWatch::~ServiceWatch() = default;

Result<std::vector<Instance>> ServiceWatch::next() { return certain(impl_->next_instances(std::nullopt)); }

Result<std::optional<std::vector<Instance>>> ServiceWatch::next(milliseconds limit) {
  return impl_->next_instances(limit);
}

void ServiceWatch::cancel() { impl_->cancel(); }

class ServicesWatch::Impl : public ViewReader {
 public:
  using ViewReader::ViewReader;
};

Result<ServicesWatch> Client::watch_services(ResolveOptions options) {
  auto watch = std::make_unique<ServicesWatch::Impl>(impl_->runtime, options);
  const auto begun = watch->begin({.is_linearizable = !options.serializable});
  if (!begun) return tl::unexpected(begun.error());
  return ServicesWatch(std::move(watch));
}

ServicesWatch::ServicesWatch(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
ServicesWatch::ServicesWatch(ServicesWatch&&) noexcept = default;
ServicesWatch& ServicesWatch::operator=(ServicesWatch&&) noexcept = default;
ServicesWatch::~ServicesWatch() = default;

Result<std::vector<ServiceInstances>> ServicesWatch::next() {
  return certain(impl_->next_services(std::nullopt));
}

Result<std::optional<std::vector<ServiceInstances>>> ServicesWatch::next(milliseconds limit) {
  return impl_->next_services(limit);
}

void ServicesWatch::cancel() { impl_->cancel(); }

}  // namespace holdfast::client
