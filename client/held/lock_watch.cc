#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "client/calls/lock_requests.h"
#include "client/client_impl.h"
#include "client/held/guards.h"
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
  ~Impl() { *is_wanted_ = false; }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result<std::optional<LockReport>> next(milliseconds limit) {
    if (first_) return std::exchange(first_, std::nullopt);
    if (auto refused = runtime_->begin()) return tl::unexpected(*std::move(refused));
    if (!asked_) {
      asked_ = runtime_->launch<LockReport>(
          [query = query_, seen = seen_, is_wanted = is_wanted_](sdk::Engine& engine) {
            return sdk::await_locks(engine, query, seen, [is_wanted] { return is_wanted->load(); });
          });
    }
    if (!asked_->wait(std::clamp<milliseconds>(limit, milliseconds(0), 365 * kLongWait))) return std::nullopt;
    Result<LockReport> report = runtime_->finish(*std::exchange(asked_, nullptr), holdfast::Errc::kCancelled);
    if (!report) return tl::unexpected(std::move(report).error());
    seen_ = report->digest;
    return *std::move(report);
  }

 private:
  const std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client and its guards
  const sdk::LockQuery query_;
  // Owners of both: this, and the question on the I/O thread.
  const std::shared_ptr<std::atomic<bool>> is_wanted_ = std::make_shared<std::atomic<bool>>(true);
  std::shared_ptr<sdk::Awaited<LockReport>> asked_;
  std::uint64_t seen_;
  std::optional<LockReport> first_;
};

LockWatch::LockWatch(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
LockWatch::LockWatch(LockWatch&&) noexcept = default;
LockWatch& LockWatch::operator=(LockWatch&&) noexcept = default;
LockWatch::~LockWatch() = default;

Result<LockReport> LockWatch::next() { return next_of<LockReport>(*this); }
Result<std::optional<LockReport>> LockWatch::next(milliseconds limit) { return impl_->next(limit); }

Result<Leader> LeaderWatch::next() { return next_of<Leader>(*this); }

Result<std::optional<Leader>> LeaderWatch::next(milliseconds limit) {
  const WaitLimit time(limit);
  while (true) {
    const auto next = watch_.next(std::chrono::ceil<milliseconds>(time.left().value_or(limit)));
    if (!next) return tl::unexpected(next.error());
    const std::optional<LockReport>& report = *next;
    if (!report) return std::nullopt;
    if (Leader leader = leader_in(*report); last_ != leader) return last_ = std::move(leader);
  }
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
    return LockWatch(std::make_unique<LockWatch::Impl>(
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
