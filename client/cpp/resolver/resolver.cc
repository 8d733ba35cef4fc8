#include "holdfast/resolver.h"

#include <kj/timer.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "base/text.h"
#include "client/cpp/cache/cache_writer.h"
#include "client/cpp/cache/envelope.h"
#include "client/cpp/client_impl.h"
#include "client/cpp/clock.h"
#include "client/cpp/held/registry_watch.h"
#include "client/cpp/resolver/cache_file.h"
#include "client/cpp/resolver/known_instances.h"
#include "client/cpp/resolver/picker.h"

namespace holdfast::sdk {

namespace {

constexpr Duration kConfirmEvery = std::chrono::seconds(1);
/// A member that has not confirmed for longer does not count as serving, whatever its connection looks like.
constexpr Duration kLongestUnconfirmed = std::chrono::seconds(3);

}  // namespace

/// What a resolver's threads share: the user's, the I/O thread, and the one that writes the cache file.
class ResolverState {
 public:
  ResolverState(std::string service, client::ResolverOptions options, std::function<void(std::string)> warn)
      : service_(std::move(service)),
        options_(std::move(options)),
        warn_(std::move(warn)),
        cache_(
            options_.cache_file, [this](bool is_deleted) { return save_cache(is_deleted); }, warn_),
        picker_(options_, Random(static_cast<std::uint64_t>(now().time_since_epoch().count()))) {
    owner_.claim();
  }

  bool is_forked() const { return owner_.is_forked(); }
  const std::string& service() const { return service_; }
  const client::ResolverOptions& options() const { return options_; }
  CacheWriter& cache() { return cache_; }

  /// Requires: nothing follows the service yet.
  Result<void> load_cache() {
    auto cached = read_cache_file(cache_.path(), service_);
    if (!cached) return fail(std::move(cached.error()));
    known_ = KnownInstances(cached->record, now());
    saved_ = cached->record;
    current_at_ = from_cache_time(cached->current_at);
    use(known_.in_use(options_.filter));
    return {};
  }

  /// Returns: whether a member has sent the list.
  bool wait_for_list(milliseconds limit) {
    std::unique_lock guard(mutex_);
    changed_.wait_for(guard, std::min<milliseconds>(limit, std::chrono::years(1)),
                      [this] { return has_heard_ || keeps_cache_ || error_; });
    is_open_ = true;
    return has_heard_;
  }

  /// `reason`: why no member has sent the list.
  void log_start_from_cache(const std::string& reason) {
    const std::lock_guard guard(mutex_);
    warn_(reason + "; starting from the cache file " + cache_.path() + ", which is " +
          duration_text(std::chrono::ceil<milliseconds>(now() - current_at_)) + " old");
    log_last_known();
  }

  /// Returns: false if the cached instances are better than this list, which no leader has confirmed. The
  /// resolver then starts from the cache file.
  bool accepts_stale(const RegistryUpdate& list) {
    {
      const std::lock_guard guard(known_mutex_);
      if (known_.prefers_stale(list, options_.filter)) return true;
    }
    const std::lock_guard guard(mutex_);
    keeps_cache_ = true;
    changed_.notify_all();
    return false;
  }

  /// `asked_at`: when its member was asked for the list. Returns: whether the callbacks are due.
  bool apply(const RegistryUpdate& update, Instant asked_at, bool is_stale) {
    InstancesInUse used;
    {
      const std::lock_guard guard(known_mutex_);
      known_.apply(update, now());
      used = known_.in_use(options_.filter);
    }
    const std::lock_guard guard(mutex_);
    if (update.is_whole) current_at_ = asked_at;
    has_heard_ = true;
    is_served_ = is_confirmed_ = !is_stale;
    error_.reset();  // only a denial is followed by another list
    cache_.source_succeeded();
    cache_.data_changed();
    changed_.notify_all();
    const bool has_changed = used.basis != in_use_.basis || !are_equal(used.instances, in_use_.instances);
    if (has_changed) use(std::move(used));
    log_last_known();
    return has_changed && is_open_;
  }

  void confirm(Instant time) {
    const std::lock_guard guard(mutex_);
    current_at_ = time;
  }

  void cut_off(std::optional<client::Error> why = std::nullopt) {
    if (why) cache_.source_failed(why->code);
    const std::lock_guard guard(mutex_);
    is_served_ = false;
    if (why) error_ = std::move(why);
    changed_.notify_all();
  }

  void call_on_change() {
    const std::lock_guard guard(callback_mutex_);
    if (!is_silenced_) options_.on_change();
  }

  void call_on_instances() {
    const std::lock_guard guard(callback_mutex_);
    if (is_silenced_) return;
    std::vector<client::Instance> instances = resolution().instances;
    if (reported_ != instances) options_.on_instances(reported_.emplace(std::move(instances)));
  }

  /// Waits for a callback that runs on another thread, and for the last write of the cache file.
  void close() {
    {
      const std::lock_guard guard(callback_mutex_);
      is_silenced_ = true;
    }
    cache_.close();
  }

  SharedInstance pick() {
    const std::lock_guard guard(mutex_);
    return picker_.pick(now());
  }

  void failed(const SharedInstance& instance) {
    const std::lock_guard guard(mutex_);
    picker_.failed(instance, now());
  }

  client::Resolution resolution() {
    std::unique_lock guard(mutex_);
    const InstancesInUse used = in_use_;
    const Duration age = now() - current_at_;
    const bool is_current = is_served_ && age <= kLongestUnconfirmed;
    guard.unlock();
    client::Resolution resolution{
        {}, used.basis, is_current ? milliseconds(0) : std::chrono::ceil<milliseconds>(age)};
    resolution.instances.reserve(used.instances.size());
    for (const SharedInstance& instance : used.instances) resolution.instances.push_back(*instance);
    return resolution;
  }

  std::optional<client::Error> error() {
    const std::lock_guard guard(mutex_);
    return error_;
  }

 private:
  void use(InstancesInUse used) {
    picker_.set(used.instances);
    in_use_ = std::move(used);
  }

  /// Requires: mutex_ is held.
  void log_last_known() {
    const std::size_t count = in_use_.instances.size();
    const bool is_last_known = in_use_.basis == client::Resolution::Basis::kLeasesLost && count > 0;
    if (std::exchange(is_last_known_logged_, is_last_known) == is_last_known) return;
    warn_("service \"" + service_ + "\": " +
          (is_last_known ? "the leases of all instances expired; using the last known instances (" +
                               std::to_string(count) + ")"
                         : "stopped using the last known instances"));
  }

  ServiceRecord record() {
    const std::lock_guard guard(known_mutex_);
    return known_.record();
  }

  /// Returns: false if the file needed no write.
  Result<bool> save_cache(bool is_deleted) {
    if (is_deleted) saved_.reset();
    std::unique_lock guard(mutex_);
    if (!is_confirmed_) return false;
    const Instant current_at = current_at_;
    guard.unlock();
    CachedService cached{record(), to_cache_time(current_at)};
    // The timestamp matters only to a resolver that can open from the file.
    if (saved_ == cached.record && (saved_at_ == current_at || !options_.open_from_cache)) return false;
    if (auto written = write_cache_file(cache_.path(), service_, cached); !written)
      return fail(std::move(written.error()));
    saved_ = std::move(cached.record);
    saved_at_ = current_at;
    return true;
  }

  const std::string service_;
  const client::ResolverOptions options_;
  const std::function<void(std::string)> warn_;
  OwnerProcess owner_;
  CacheWriter cache_;

  std::mutex known_mutex_;  // of its own, so that pick() does not wait while a list is gone through
  KnownInstances known_;

  // The content of the cache file. Only the thread that writes the file uses these after load_cache().
  std::optional<ServiceRecord> saved_;
  Instant saved_at_ = Instant::min();

  std::recursive_mutex callback_mutex_;  // on_change may destroy its resolver
  // Guarded by callback_mutex_.
  bool is_silenced_ = false;
  std::optional<std::vector<client::Instance>> reported_;  ///< to on_instances

  std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  InstancesInUse in_use_;
  Picker picker_;
  Instant current_at_;  ///< the list had every change up to here
  std::optional<client::Error> error_;
  bool has_heard_ = false;    ///< from a member
  bool keeps_cache_ = false;  ///< a stale list was discarded
  bool is_served_ = false;
  bool is_confirmed_ = false;  ///< the list came from a member with a leader
  bool is_open_ = false;
  bool is_last_known_logged_ = false;
};

namespace {

void notify_instances(Engine& engine, const std::shared_ptr<ResolverState>& state) {
  if (state->options().on_instances) engine.notify([state] { state->call_on_instances(); });
}

class ResolverTask final : public RegistryWatch {
 public:
  ResolverTask(Engine& engine, std::uint64_t number, std::shared_ptr<ResolverState> state)
      : RegistryWatch(engine, number, {.service = state->service(), .is_of_any_cluster = true}),
        state_(std::move(state)),
        stale_from_(state_->options().open_from_cache ? now() + engine.options().call_timeout * 2 / 5
                                                      : kNever) {}

 private:
  kj::Promise<Result<schema::Handle::Client>> subscribe(const Attempt& attempt) override {
    link_ = &attempt.link;
    asked_at_ = now();
    if (asked_at_ >= stale_from_) accept_stale_list();
    return RegistryWatch::subscribe(attempt);
  }

  void unsubscribed() override {
    RegistryWatch::unsubscribed();
    confirming_ = nullptr;
    state_->cut_off();
  }

  void attempt_failed(const Error& error) override {
    if (!has_list_) state_->cache().start_failed(to_public(error).code);
  }

  void take(RegistryUpdate update) override {
    const bool is_stale = asked_at_ >= std::exchange(stale_from_, kNever);
    if (!is_stale || state_->accepts_stale(update)) apply(update, is_stale);
    if (is_stale) {
      RegistryWatch::unsubscribed();  // A further update from this member must not count as confirmed.
      // The next subscription is linearizable again.
      ended({Errc::kUnavailable, "no member with a leader has confirmed the list", {}});
    }
  }

  void apply(const RegistryUpdate& update, bool is_stale) {
    has_list_ = true;
    if (update.is_whole) confirming_ = confirm().eagerlyEvaluate([](kj::Exception&&) {});
    if (state_->apply(update, asked_at_, is_stale)) {
      if (state_->options().on_change) engine().notify([state = state_] { state->call_on_change(); });
      notify_instances(engine(), state_);
    }
  }

  void finish(Error error) override { state_->cut_off(to_public(std::move(error))); }

  bool outlasts_denial(const Error& error) override {
    state_->cut_off(to_public(error));
    return true;
  }

  /// A quiet watch and a hung member look the same, and Link::stalled() tells them apart only seconds later:
  /// the age counts from the last question that the member answered with a leader.
  kj::Promise<void> confirm() {
    return engine().loop().timer().afterDelay(delay(kConfirmEvery)).then([this] {
      return link_->cluster().selfRequest().send().then([this, asked_at = now()](auto&& response) {
        if (response.getMember().getLeader().size() > 0) state_->confirm(asked_at);
        return confirm();
      });
    });
  }

  const std::shared_ptr<ResolverState> state_;  // owners: see Resolver::Impl
  Instant stale_from_;                          ///< from when any member's list is better than none
  Link* link_ = nullptr;                        ///< valid while subscribed
  Instant asked_at_;
  bool has_list_ = false;
  kj::Promise<void> confirming_ = nullptr;
};

}  // namespace

}  // namespace holdfast::sdk

namespace holdfast::client {

class Resolver::Impl {
 public:
  Impl(std::shared_ptr<sdk::Runtime> runtime, std::string service, ResolverOptions options)
      : state(sdk::make_fork_safe<sdk::ResolverState>(std::move(service), std::move(options),
                                                      runtime->logger())),
        runtime_(std::move(runtime)) {}
  ~Impl() {
    if (state->is_forked()) return;
    state->close();
    runtime_->post([number = number_](sdk::Engine& engine) {
      if (auto* task = engine.find<sdk::ResolverTask>(number)) task->stop();
    });
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  /// `may_fall_back`: the caller has loaded a cache file from which the resolver may start.
  /// Errors: kUnavailable, and the task keeps trying.
  Result<void> follow(bool may_fall_back) {
    const bool has_cached_instances = may_fall_back && !state->resolution().instances.empty();
    // This thread waits meanwhile.
    Result<void> begun = runtime_->run<void>([&](sdk::Engine& engine) -> kj::Promise<holdfast::Result<void>> {
      number_ = engine.next_number();
      auto& task = engine.make<sdk::ResolverTask>(number_, state);
      // The list of a member without a leader is better than an empty file.
      const bool is_file_best =
          has_cached_instances || (may_fall_back && engine.calls().current().get() == nullptr);
      auto available = engine.check_known_outage();
      if (available || !is_file_best) return task.begin(sdk::Subscription::IfUnavailable::kGoOn);
      task.begin_in_background();
      available.error().message.insert(0, "watch service \"" + state->service() + "\": ");
      return available;
    });
    if (state->wait_for_list(begun ? runtime_->options().call_timeout : milliseconds(0))) return {};
    if (auto error = state->error()) return tl::unexpected(*std::move(error));
    if (!begun) return begun;
    return tl::unexpected(Error{
        Errc::kUnavailable,
        "watch service \"" + state->service() + "\": a current list of instances did not arrive in time"});
  }

  void report_first_list() {
    runtime_->post([shared = state](sdk::Engine& engine) { sdk::notify_instances(engine, shared); });
  }

  /// Owners: this, its task, and the callbacks that are due.
  const std::shared_ptr<sdk::ResolverState> state;

 private:
  const std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client and its guards
  std::uint64_t number_ = 0;
};

struct Picked::Call {
  std::weak_ptr<sdk::ResolverState> resolver = {};
};

Picked::Picked(std::shared_ptr<const Instance> instance, std::shared_ptr<const Call> call)
    : instance_(std::move(instance)), call_(std::move(call)) {}

void Picked::failed() const {
  const auto resolver = call_->resolver.lock();
  if (resolver && !resolver->is_forked()) resolver->failed(instance_);
}

Result<Resolver> Resolver::open(Client& client, std::string service, ResolverOptions options) {
  if (service.empty()) return tl::unexpected(Error{Errc::kInvalidArgument, "the service's name is empty"});
  if (auto refused = client.impl_->runtime->begin()) return tl::unexpected(*std::move(refused));
  const bool has_cache = !options.cache_file.empty();
  const bool may_fall_back = has_cache && options.open_from_cache;
  auto impl = std::make_unique<Impl>(client.impl_->runtime, std::move(service), std::move(options));
  // Also if a member serves: the file has the instances that the member names as lost.
  const auto cached = has_cache ? impl->state->load_cache() : holdfast::Result<void>();
  if (auto followed = impl->follow(may_fall_back && cached); !followed) {
    Error& error = followed.error();
    impl->state->cache().start_failed(error.code);
    if (may_fall_back && !cached && error.code == Errc::kUnavailable)
      error.message += "; " + cached.error().message;
    if (!may_fall_back || !cached || error.code != Errc::kUnavailable)
      return tl::unexpected(std::move(error));
    impl->state->log_start_from_cache(error.message);
    client.impl_->runtime->post([](sdk::Engine& engine) { engine.start_fell_back(); });
  }
  if (const auto started = impl->state->cache().start(); !started) return tl::unexpected(started.error());
  impl->report_first_list();
  return Resolver(std::move(impl));
}

Resolver::Resolver(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Resolver::Resolver(Resolver&&) noexcept = default;
Resolver& Resolver::operator=(Resolver&&) noexcept = default;
Resolver::~Resolver() = default;

Result<Picked> Resolver::pick() {
  const auto& state = impl_->state;
  if (state->is_forked()) return tl::unexpected(sdk::made_before_fork());
  auto instance = state->pick();
  if (!instance) {
    return tl::unexpected(
        Error{Errc::kServiceNotFound, "service \"" + state->service() + "\" has no available instance"});
  }
  return Picked(std::move(instance), std::make_shared<const Picked::Call>(Picked::Call{state}));
}

Resolution Resolver::resolution() const {
  return impl_->state->is_forked() ? Resolution() : impl_->state->resolution();
}

std::optional<Error> Resolver::error() const {
  return impl_->state->is_forked() ? sdk::made_before_fork() : impl_->state->error();
}

}  // namespace holdfast::client
