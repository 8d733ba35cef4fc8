#include <functional>
#include <memory>
#include <utility>

#include "client/cpp/calls/lock_requests.h"
#include "client/cpp/client_impl.h"
#include "client/cpp/clock.h"
#include "client/cpp/held/event_queue.h"
#include "client/cpp/held/guards.h"
#include "client/cpp/held/pending_read.h"
#include "holdfast/election.h"
#include "holdfast/lock_report.h"

/// Locks and elections for those who hold none: looking, watching, and what operators do.
namespace holdfast::client {

namespace {

/// Of each wait for what has no limit.
constexpr std::chrono::hours kLongWait{24};

Leader leader_in(const LockReport& report) {
  if (report.locks.empty() || report.locks.front().holders.empty()) return {};
  const LockHolder& holder = report.locks.front().holders.front();
  return holder.mode == "candidate" ? Leader{holder.token, holder.value, holder.owner} : Leader();
}

/// An empty name would stand for all locks.
Result<void> check_election(std::string_view name) {
  if (!name.empty()) return {};
  return tl::unexpected(Error{Errc::kInvalidArgument, "the election's name is empty"});
}

template <typename T, typename AnyWatch>
Result<T> next_of(AnyWatch& watch) {
  while (true) {
    Result<std::optional<T>> next = watch.next(kLongWait);
    if (!next) return tl::unexpected(std::move(next).error());
    if (std::optional<T>& changed = *next) return *std::move(changed);
  }
}

}  // namespace

/// One question is open at a time, also between two calls of next().
class LockWatch::Impl {
 public:
  Impl(std::shared_ptr<sdk::Runtime> runtime, sdk::LockQuery query, LockReport first)
      : runtime_(std::move(runtime)),
        query_(std::move(query)),
        seen_(first.digest),
        first_(std::move(first)) {}
  ~Impl() {
    if (cancel_request_) cancel_request_();
    responses_->cancel();
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result<std::optional<LockReport>> next(std::optional<Duration> limit) {
    if (first_) return std::exchange(first_, std::nullopt);
    if (auto refused = limit == Duration(0) ? sdk::begin_async(*runtime_) : runtime_->begin())
      return tl::unexpected(*std::move(refused));
    if (!cancel_request_) cancel_request_ = request_change();
    auto popped = responses_->pop(limit);
    if (!popped) return tl::unexpected(std::move(popped).error());
    std::optional<Response>& response = *popped;
    if (!response) return std::nullopt;
    cancel_request_ = nullptr;
    if (!response->report) return tl::unexpected(std::move(response->report).error());
    seen_ = response->report->digest;
    return *std::move(response->report);
  }

  Result<std::optional<Leader>> next_leader(std::optional<milliseconds> limit) {
    const WaitLimit time(limit);
    while (true) {
      const auto changed = next(time.left());
      if (!changed) return tl::unexpected(changed.error());
      const std::optional<LockReport>& report = *changed;
      if (!report) return std::nullopt;
      if (Leader leader = leader_in(*report); last_leader_ != leader) return last_leader_ = std::move(leader);
    }
  }

  void notify_once(std::function<void()> wake) { responses_->notify_once(std::move(wake)); }
  const std::shared_ptr<sdk::Runtime>& runtime() const { return runtime_; }

 private:
  struct Response {
    Result<LockReport> report;
  };

  sdk::CancelOperation request_change() const {
    return sdk::start_call<LockReport>(
        runtime_,
        [query = query_, seen = seen_](sdk::Engine& engine) { return sdk::await_locks(engine, query, seen); },
        holdfast::Errc::kCancelled,
        [responses = responses_](Result<LockReport> report) { responses->replace({std::move(report)}); });
  }

  const std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client and its guards
  const sdk::LockQuery query_;
  // Owners: this, and the request on the I/O thread.
  const std::shared_ptr<sdk::EventQueue<Response>> responses_ =
      sdk::make_fork_safe<sdk::EventQueue<Response>>(1U, nullptr);
  sdk::CancelOperation cancel_request_;  ///< empty: no request is open
  std::uint64_t seen_;
  std::optional<LockReport> first_;
  std::optional<Leader> last_leader_;
};

LockWatch::LockWatch(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
LockWatch::LockWatch(LockWatch&&) noexcept = default;
LockWatch& LockWatch::operator=(LockWatch&&) noexcept = default;
LockWatch::~LockWatch() = default;

Result<LockReport> LockWatch::next() { return next_of<LockReport>(*this); }
Result<std::optional<LockReport>> LockWatch::next(milliseconds limit) {
  return impl_->next(sdk::clamp_limit(limit));
}

Result<Leader> LeaderWatch::next() { return next_of<Leader>(*this); }

Result<std::optional<Leader>> LeaderWatch::next(milliseconds limit) {
  return watch_.impl_->next_leader(limit);
}

Result<std::vector<LockInfo>> Client::locks(std::string_view name) {
  return impl_->runtime->run<std::vector<LockInfo>>(
      [name = std::string(name)](sdk::Engine& engine) { return sdk::show_locks(engine, name); });
}

Result<LockReport> Client::inspect_locks(std::string_view name, InspectOptions options) {
  return impl_->runtime->run<LockReport>(
      [query = sdk::LockQuery{std::string(name), options}](sdk::Engine& engine) {
        return sdk::inspect_locks(engine, query);
      });
}

Result<LockWatch> Client::watch_locks(std::string_view name, InspectOptions options) {
  return inspect_locks(name, options).map([&](LockReport first) {
    return LockWatch(std::make_shared<LockWatch::Impl>(
        impl_->runtime, sdk::LockQuery{std::string(name), options}, std::move(first)));
  });
}

Result<std::vector<HeldKey>> Client::held_keys(HeldKeyOptions options) {
  return impl_->runtime->run<std::vector<HeldKey>>(
      [options = std::move(options)](sdk::Engine& engine) mutable {
        return sdk::list_held_keys(engine, std::move(options));
      });
}

Result<bool> Client::check_lock(std::string_view name, std::uint64_t token) {
  return impl_->runtime->run<bool>([name = std::string(name), token](sdk::Engine& engine) {
    return sdk::check_lock(engine, name, Token(token));
  });
}

Result<void> Client::unlock(std::string_view name, UnlockOptions options) {
  const auto start = [name = std::string(name), options = std::move(options)](sdk::Engine& engine) {
    return sdk::unlock(engine, name, options);
  };
  return impl_->runtime->run<std::uint64_t>(start, holdfast::Errc::kUnknown).map([](std::uint64_t) {});
}

Result<Leader> Client::leader(std::string_view name) {
  return check_election(name)
      .and_then([&] { return inspect_locks(name, {.holders_only = true}); })
      .map(leader_in);
}

Result<LeaderWatch> Client::observe(std::string_view name) {
  return check_election(name)
      .and_then([&] { return watch_locks(name, {.holders_only = true}); })
      .map([](LockWatch watch) { return LeaderWatch(std::move(watch)); });
}

CallbackClient::Cancel CallbackClient::observe(std::string name, Done<LeaderWatch> done) const {
  if (auto valid = check_election(name); !valid) {
    done(tl::unexpected(std::move(valid).error()));
    return [] {};
  }
  const sdk::LockQuery query{std::move(name), {.holders_only = true}};
  auto open = [runtime = runtime_, query, done = std::move(done)](Result<LockReport> first) {
    if (!first) return done(tl::unexpected(std::move(first).error()));
    done(LeaderWatch(LockWatch(std::make_shared<LockWatch::Impl>(runtime, query, *std::move(first)))));
  };
  return sdk::start_call<LockReport>(
      runtime_, [query](sdk::Engine& engine) { return sdk::inspect_locks(engine, query); },
      holdfast::Errc::kCancelled, std::move(open));
}

CallbackClient::Cancel CallbackClient::next_leader(LeaderWatch& watch, Done<Leader> done) {
  return sdk::PendingRead<Leader, LockWatch::Impl>::start(watch.watch_.impl_, &LockWatch::Impl::next_leader,
                                                          std::move(done));
}

Result<void> Client::proclaim(std::string_view name, std::uint64_t token, std::string value) {
  const auto start = [name = std::string(name), token, value = std::move(value)](sdk::Engine& engine) {
    return sdk::proclaim(engine, name, Token(token), value);
  };
  return impl_->runtime->run<std::uint64_t>(start, holdfast::Errc::kUnknown).map([](std::uint64_t) {});
}

Result<void> Client::ask_to_resign(std::string_view name, std::uint64_t token, std::string successor) {
  const auto start = [name = std::string(name), token,
                      successor = std::move(successor)](sdk::Engine& engine) {
    return sdk::ask_to_resign(engine, name, Token(token), successor);
  };
  return impl_->runtime->run<std::uint64_t>(start, holdfast::Errc::kUnknown).map([](std::uint64_t) {});
}

}  // namespace holdfast::client
