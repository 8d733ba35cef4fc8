#include "holdfast/settings.h"

#include <kj/timer.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "client/cpp/calls/config_requests.h"
#include "client/cpp/client_impl.h"
#include "client/cpp/clock.h"
#include "client/cpp/held/config_watch.h"
#include "client/cpp/held/pending_read.h"
#include "client/cpp/settings/settings_state.h"

namespace holdfast::sdk {

namespace {

constexpr milliseconds kConfirmSettingsEvery{1000};
constexpr milliseconds kBeforeReadingAgain{200};

/// The revision of a read or of a watch is not part of the cluster's history.
bool is_history_gap(Errc code) {
  return code == Errc::kCompacted || code == Errc::kHistoryChanged || code == Errc::kFutureRevision;
}

struct HistoryVerdict {
  bool is_lost = false;
  bool is_restored = false;
};

kj::Promise<Result<HistoryVerdict>> compare_history(Engine& engine, client::HistoryPosition seen) {
  const auto ask = [seen](const Attempt& attempt) {
    auto request = attempt.link.cluster().compareHistoryRequest();
    attempt.fill(request.initCall());
    auto position = request.initSeen();
    position.setRevision(seen.revision);
    position.setEpoch(seen.epoch);
    return ask_for_outcome<HistoryVerdict>(kj::mv(request), [](auto ok) {
      return HistoryVerdict{ok.getLost(), ok.getRestored()};
    });
  };
  return engine.caller().call<HistoryVerdict>(
      {"compare the history", session::Repeat::kRead, engine.call_deadline()}, ask);
}

std::string listener_name(const SettingsState& state) {
  return "the listener or validation function of the settings " + state.source().name;
}

void notify_settings_changed(Engine& engine, const std::shared_ptr<SettingsState>& state) {
  if (state->request_callbacks()) engine.notify([state] { state->run_callbacks(); }, listener_name(*state));
}

/// Applies complete revisions to the copy, until the watch fails.
class SettingsWatch final : public ConfigWatch {
 public:
  SettingsWatch(Engine& engine, const std::shared_ptr<SettingsState>& state, std::uint64_t epoch)
      : ConfigWatch(engine, engine.next_number(), state->source().prefixes.front(),
                    {.prefix = true, .from_revision = state->cluster_keys()->revision + 1}, epoch,
                    {state->source().prefixes.begin() + 1, state->source().prefixes.end()}),
        state_(state) {}

  void report_verdict() {
    if (reporter_) reporter_->update(state_->verdict());
  }

  /// Returns: why the watch ended.
  kj::Promise<Error> run() {
    auto ended = kj::newPromiseAndFulfiller<Error>();
    ended_ = kj::mv(ended.fulfiller);
    return begin(IfUnavailable::kGoOn)
        .then([ended = kj::mv(ended.promise)](Result<void> begun) mutable -> kj::Promise<Error> {
          if (!begun && begun.error().code != Errc::kUnavailable) return std::move(begun.error());
          return kj::mv(ended);
        });
  }

 private:
  kj::Promise<Result<schema::Handle::Client>> subscribe(const Attempt& attempt) override {
    return ConfigWatch::subscribe(attempt).then(
        [this, &link = attempt.link](Result<schema::Handle::Client> handle) {
          if (!handle) return handle;
          reporter_.emplace(engine(), watch_id());
          report_verdict();
          confirming_ = confirm(link).eagerlyEvaluate([](kj::Exception&&) {});
          return handle;
        });
  }

  void unsubscribed() override {
    ConfigWatch::unsubscribed();
    confirming_ = nullptr;
    reporter_.reset();
  }

  void finish(Error error) override { ended_->fulfill(std::move(error)); }

  bool deliver(std::vector<WatchItem> items) override {
    SettingChanges complete;
    std::uint64_t revision = 0;
    for (WatchItem& item : items) {
      if (item.event) add(std::move(*item.event));
      if (partial_.empty() || item.seen < partial_revision_) continue;
      for (auto& [key, setting] : partial_) complete[key] = std::move(setting);
      partial_.clear();
      revision = partial_revision_;
    }
    if (complete.empty()) return false;
    SettingsData next = state_->cluster_keys()->with(complete, revision);
    if (next.kept.empty()) next.seen = {position().revision.value(), position().epoch};
    if (auto fits = state_->check_size(next.bytes); !fits) {
      unsubscribed();
      finish(std::move(fits.error()));
      return false;
    }
    state_->update(std::move(next), state_->latest().current_at);
    notify_settings_changed(engine(), state_);
    return false;
  }

  void add(client::WatchEvent event) {
    partial_revision_ = event.entry.mod_revision;
    SharedSetting& setting = partial_[event.entry.key];
    const bool is_put = event.type == client::WatchEvent::Type::kPut;
    setting = is_put ? std::make_shared<Setting>(std::move(event.entry)) : nullptr;
  }

  /// A quiet watch looks like a hung member, so the age counts from the last response that named a leader.
  kj::Promise<void> confirm(Link& link) {
    return engine().loop().timer().afterDelay(delay(kConfirmSettingsEvery)).then([this, &link] {
      return link.cluster().selfRequest().send().then([this, &link, sent_at = now()](auto&& response) {
        if (response.getMember().getLeader().size() > 0) state_->confirm(sent_at);
        return confirm(link);
      });
    });
  }

  const std::shared_ptr<SettingsState> state_;  // owners: see Settings::Impl
  SettingChanges partial_;                      ///< of a revision that continues in a later message
  std::uint64_t partial_revision_ = 0;
  kj::Own<kj::PromiseFulfiller<Error>> ended_;
  kj::Promise<void> confirming_ = nullptr;
  std::optional<RejectionReporter> reporter_;
};

/// Reads the prefixes and watches them from the next revision. Starts over when the watch cannot continue.
class SettingsFollower final : public Task {
 public:
  SettingsFollower(Engine& engine, std::uint64_t /*number*/, std::shared_ptr<SettingsState> state)
      : engine_(engine), state_(std::move(state)) {}

  /// Done after the first read. Requires: the follower outlives the promise.
  kj::Promise<Result<void>> begin() {
    return read(engine_.call_deadline()).then([this](Result<void> done) -> Result<void> {
      if (!done) return fail(named(std::move(done.error())));
      return {};
    });
  }

  /// Errors: as Engine::check_known_outage().
  Result<void> check_known_outage() const {
    if (auto available = engine_.check_known_outage(); !available)
      return fail(named(std::move(available.error())));
    return {};
  }

  /// Starts the updates. If the first read has failed, they start with another read.
  void follow(bool has_copy) {
    if (state_->is_stopped()) return;  // the client was closed
    has_read_ = has_copy;
    if (!has_copy) engine_.start_fell_back();
    following_ = (has_copy ? watch() : read_again(kBeforeReadingAgain))
                     .eagerlyEvaluate([this](kj::Exception&& exception) {
                       give_up({Errc::kCorrupt, exception.getDescription().cStr(), {}});
                     });
  }

  void report_verdict() {
    if (watch_) watch_->report_verdict();
  }

  void close() override {
    state_->stop({client::Errc::kCancelled, "the client was closed"});
    if (watch_) watch_->close();
  }

 private:
  /// Replaces the copy. Starts over until `deadline` if the revision is compacted between two pages.
  kj::Promise<Result<void>> read(Instant deadline) {
    unread_ = state_->source().prefixes;
    std::ranges::sort(unread_, std::greater());
    start_layer(0);
    const Instant started_at = now();
    return read_page({state_->latest().data->source})
        .then([this, deadline, started_at](Result<SettingsData> data) -> kj::Promise<Result<void>> {
          if (!data && is_history_gap(data.error().code) && now() < deadline) return read(deadline);
          if (!data) return Result<void>(fail(std::move(data.error())));
          return accept(*std::move(data), started_at);
        });
  }

  /// Reads the layers in key order. `revision`: that of the first layer.
  void start_layer(std::uint64_t revision) {
    cursor_.emplace(unread_.back(), client::GetOptions{.prefix = true, .revision = revision});
    unread_.pop_back();
  }

  /// Keeps the last keys of each layer that is empty because the cluster has lost its data.
  kj::Promise<Result<void>> accept(SettingsData data, Instant read_at) {
    const SharedSettings last = state_->last_settings();
    if (!last || last->layers_missing_in(data).empty()) {
      state_->update(std::move(data), read_at);
      return Result<void>();
    }
    const client::HistoryPosition seen = state_->last_seen();
    return compare_history(engine_, seen)
        .then([this, data = std::move(data), read_at,
               has_epoch = seen.epoch != 0](Result<HistoryVerdict> verdict) mutable -> Result<void> {
          if (!verdict) return fail(std::move(verdict.error()));
          // Without an epoch, the loss shows only until the new history reaches the revision.
          if (verdict->is_lost || (state_->is_withholding() && !has_epoch && !verdict->is_restored)) {
            state_->keep_lost_layers(data, read_at);
          } else {
            state_->update(std::move(data), read_at);
          }
          return {};
        });
  }

  kj::Promise<Result<SettingsData>> read_page(SettingsData data) {
    using Read = Result<SettingsData>;
    return cursor_->next(engine_, engine_.call_deadline())
        .then([this, data = std::move(data)](Result<client::GetResult> page) mutable -> kj::Promise<Read> {
          if (!page) return Read(fail(std::move(page.error())));
          if (data.revision == 0) data.seen = {data.revision = page->revision, page->epoch};
          if (page->epoch != data.seen.epoch)
            return Read(fail(Errc::kHistoryChanged, "the cluster's data was replaced during the read"));
          const auto previous = state_->latest().data;
          for (client::KeyValue& entry : page->entries) {
            // An unchanged value is kept, so that it is not reported as malformed a second time.
            SharedSetting setting = previous->find(entry.key);
            if (!setting || setting->value != entry.value)
              setting = std::make_shared<Setting>(std::move(entry));
            data.bytes += setting->bytes();
            data.entries.push_back(std::move(setting));
          }
          if (auto fits = state_->check_size(data.bytes); !fits) return Read(fail(std::move(fits.error())));
          if (cursor_->is_at_end() && unread_.empty()) return Read(std::move(data));
          if (cursor_->is_at_end()) start_layer(data.revision);
          return read_page(std::move(data));
        });
  }

  kj::Promise<void> watch() {
    watch_ = std::make_unique<SettingsWatch>(engine_, state_, cursor_->epoch());
    return watch_->run().then([this](Error why) { return recover(std::move(why)); });
  }

  kj::Promise<void> recover(Error why) {
    if (!has_read_) state_->start_failed(to_public(why).code);
    if (why.code == Errc::kPermissionDenied) return await_permission(std::move(why));
    if (!is_history_gap(why.code) && !is_safe_to_retry(why.code) && !is_unknown(why.code) &&
        !engine_.login().awaits_rotation(why)) {
      give_up(std::move(why));
      return kj::READY_NOW;
    }
    return read_again(kBeforeReadingAgain);
  }

  kj::Promise<void> await_permission(Error why) {
    why.message = "the settings are not updated until the permission is granted again: " + why.message;
    const client::Error error = to_public(named(std::move(why)));
    if (state_->deny(error)) {
      denial_pause_ = {};
      report(error);
    }
    denial_pause_ = pause_after_denial(denial_pause_);
    return read_again(denial_pause_);
  }

  kj::Promise<void> read_again(milliseconds pause) {
    return engine_.loop()
        .timer()
        .afterDelay(delay(pause))
        .then([this] { return read(engine_.call_deadline()); })
        .then([this](Result<void> done) {
          if (!done) return recover(std::move(done.error()));
          has_read_ = true;
          state_->allow();
          if (!state_->is_withholding()) notify_settings_changed(engine_, state_);
          return watch();
        });
  }

  void give_up(Error why) {
    if (state_->is_stopped()) return;  // the client was closed
    watch_.reset();
    why.message = "the settings are not updated any more: " + why.message;
    const client::Error error = to_public(named(std::move(why)));
    state_->stop(error);
    report(error);
  }

  void report(const client::Error& error) {
    engine_.notify([source = state_->latest().data->source, error] { source->report(error); });
  }

  Error named(Error error) const {
    error.message = "follow " + state_->source().name + ": " + error.message;
    return error;
  }

  Engine& engine_;
  const std::shared_ptr<SettingsState> state_;  // owners: see Settings::Impl
  bool has_read_ = false;
  milliseconds denial_pause_{0};
  std::vector<std::string> unread_;  // the prefixes after that of cursor_, in descending order
  std::optional<RangeCursor> cursor_;
  std::unique_ptr<SettingsWatch> watch_;
  kj::Promise<void> following_ = nullptr;
};

/// The source of a PendingRead that waits for settings other than `seen`.
class SettingsChange {
 public:
  SettingsChange(std::shared_ptr<Runtime> runtime, std::shared_ptr<SettingsState> state, SharedSettings seen)
      : runtime_(std::move(runtime)), state_(std::move(state)), seen_(std::move(seen)) {}

  const std::shared_ptr<Runtime>& runtime() const { return runtime_; }

  void notify_once(std::function<void()> wake) {
    wake_ = std::make_shared<std::function<void()>>(std::move(wake));
    state_->notify_once(wake_);
  }

  client::Result<std::optional<client::SettingsSnapshot>> next(std::optional<milliseconds> /*limit*/) {
    if (SharedSettings current = state_->published().data; current != seen_)
      return client::SettingsSnapshot(std::move(current));
    if (auto error = state_->error(); error && state_->is_stopped()) return tl::unexpected(*std::move(error));
    return std::nullopt;
  }

 private:
  const std::shared_ptr<Runtime> runtime_;      // owners: the client and its guards
  const std::shared_ptr<SettingsState> state_;  // owners: see Settings::Impl
  const SharedSettings seen_;
  std::shared_ptr<std::function<void()>> wake_;  // owners: this, and the state during a call
};

}  // namespace
}  // namespace holdfast::sdk

namespace holdfast::client {

class Settings::Impl {
 public:
  Impl(std::shared_ptr<sdk::Runtime> runtime, FollowedKeys keys, detail::UntypedValidator validate,
       FollowOptions options)
      : state(sdk::make_fork_safe<sdk::SettingsState>(std::move(keys), std::move(validate),
                                                      std::move(options), runtime->logger())),
        runtime_(std::move(runtime)) {
    state->peek_cache();
  }
  ~Impl() {
    if (state->is_forked()) return;
    state->stop({Errc::kCancelled, "the settings were destroyed"});
    state->close();
    runtime_->post([number = number_](sdk::Engine& engine) { engine.discard(number); });
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result<void> begin() {
    while (true) {
      const auto step = runtime_->run<void>([this](sdk::Engine& engine) { return start_step(engine); });
      if (auto opened = finish_step(step)) return *std::move(opened);
    }
  }

  /// An asynchronous begin(), owned by its current step.
  struct Opening {
    Opening(std::unique_ptr<Impl> opened, CallbackClient::Done<Settings> done)
        : impl(std::move(opened)), completion(std::move(done), holdfast::Errc::kCancelled) {}

    std::unique_ptr<Impl> impl;
    sdk::Completion<Settings> completion;
    std::stop_source cancel;
  };

  static void begin(const std::shared_ptr<Opening>& opening) {
    Impl& impl = *opening->impl;
    const auto start = [&impl](auto done) {
      return sdk::start_call<void>(
          impl.runtime_, [&impl](sdk::Engine& engine) { return impl.start_step(engine); },
          holdfast::Errc::kCancelled, std::move(done));
    };
    sdk::start_step<void>(opening->cancel.get_token(), start,
                          [opening, runtime = impl.runtime_](const Result<void>& step) {
                            runtime->post([opening, step](sdk::Engine& engine) {
                              engine.notify([opening, step] { resume(opening, step); },
                                            sdk::listener_name(*opening->impl->state));
                            });
                          });
  }

  const std::shared_ptr<sdk::Runtime>& runtime() const { return runtime_; }

  const std::shared_ptr<sdk::SettingsState> state;  // owners: this, its follower, and a waiting on_change

 private:
  static void resume(const std::shared_ptr<Opening>& opening, const Result<void>& step) {
    const auto opened = opening->impl->finish_step(step);
    if (!opened) return begin(opening);
    opening->completion.complete(opened->map([&] { return Settings(std::move(opening->impl)); }));
  }

  /// Checks for a known outage, or reads the settings. Thread: the I/O thread.
  kj::Promise<holdfast::Result<void>> start_step(sdk::Engine& engine) {
    if (number_ == 0) {
      number_ = engine.next_number();
      engine.make<sdk::SettingsFollower>(number_, state);
      // The destructor silences the state before it releases the runtime.
      state->on_verdict = [runtime = runtime_.get(), number = number_] {
        runtime->post([number](sdk::Engine& running) {
          if (auto* const follower = running.find<sdk::SettingsFollower>(number)) follower->report_verdict();
        });
      };
    }
    auto& follower = *engine.find<sdk::SettingsFollower>(number_);
    if (checks_outage_) return follower.check_known_outage();
    return follower.begin();
  }

  /// Returns: the result of follow(), or nullopt if another step is needed.
  std::optional<Result<void>> finish_step(const Result<void>& step) {
    if (std::exchange(checks_outage_, false)) {
      // During a known outage, only a start without a usable cache file waits for the cluster.
      if (step || !state->open(step)) return std::nullopt;
    } else if (auto opened = state->open(step); !opened) {
      return opened;
    }
    runtime_->post([number = number_, has_copy = step.has_value()](sdk::Engine& engine) {
      engine.find<sdk::SettingsFollower>(number)->follow(has_copy);
    });
    return Result<void>();
  }

  const std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client and its guards
  std::uint64_t number_ = 0;
  bool checks_outage_ = state->has_cache_file();  ///< in the next step
};

Result<Settings> Client::follow(FollowedKeys keys, FollowOptions options) {
  return Settings::open(*this, std::move(keys), nullptr, std::move(options));
}

Result<Settings> Settings::open(Client& client, FollowedKeys keys, detail::UntypedValidator validate,
                                FollowOptions options) {
  if (auto refused = client.impl_->runtime->begin()) return tl::unexpected(*std::move(refused));
  if (auto valid = sdk::check_layers(keys); !valid) return tl::unexpected(std::move(valid).error());
  auto impl =
      std::make_unique<Impl>(client.impl_->runtime, std::move(keys), std::move(validate), std::move(options));
  return impl->begin().map([&impl] { return Settings(std::move(impl)); });
}

CallbackClient::Cancel CallbackClient::open_settings(FollowedKeys keys, detail::UntypedValidator validate,
                                                     FollowOptions options, Done<Settings> done) const {
  auto refused = sdk::begin_async(*runtime_);
  if (auto valid = sdk::check_layers(keys); !valid) refused = std::move(valid).error();
  if (refused) {
    done(tl::unexpected(*std::move(refused)));
    return [] {};
  }
  const auto opening = std::make_shared<Settings::Impl::Opening>(
      std::make_unique<Settings::Impl>(runtime_, std::move(keys), std::move(validate), std::move(options)),
      std::move(done));
  Settings::Impl::begin(opening);
  return [cancel = opening->cancel]() mutable { cancel.request_stop(); };
}

CallbackClient::Cancel CallbackClient::wait_for_change(const Settings& settings, SettingsSnapshot seen,
                                                       Done<SettingsSnapshot> done) {
  const Settings::Impl& impl = *settings.impl_;
  // Owner: the callback of the read.
  const auto change =
      std::make_shared<sdk::SettingsChange>(impl.runtime(), impl.state, std::move(seen.data_));
  return sdk::PendingRead<SettingsSnapshot, sdk::SettingsChange>::start(
      change, &sdk::SettingsChange::next,
      [change, done = std::move(done)](Result<SettingsSnapshot> current) { done(std::move(current)); });
}

Result<bool> Settings::is_history_lost(Client& client, HistoryPosition seen) {
  return client.impl_->runtime
      ->run<sdk::HistoryVerdict>([seen](sdk::Engine& engine) { return sdk::compare_history(engine, seen); })
      .map([](sdk::HistoryVerdict verdict) { return verdict.is_lost; });
}

Settings::Settings(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Settings::Settings(Settings&&) noexcept = default;
Settings& Settings::operator=(Settings&&) noexcept = default;
Settings::~Settings() = default;

SettingsSnapshot Settings::snapshot() const { return SettingsSnapshot(impl_->state->published().data); }
milliseconds Settings::age() const {
  return std::chrono::ceil<milliseconds>(sdk::now() - impl_->state->published().current_at);
}
bool Settings::is_stale() const { return impl_->state->is_stale(); }
std::optional<Error> Settings::rejection() const { return impl_->state->rejection(); }
std::optional<Error> Settings::error() const { return impl_->state->error(); }

SettingsSnapshot Settings::wait_for_change(const SettingsSnapshot& seen, milliseconds limit) const {
  impl_->state->wait_for_change(seen.data_.get(), limit);
  return snapshot();
}

}  // namespace holdfast::client
