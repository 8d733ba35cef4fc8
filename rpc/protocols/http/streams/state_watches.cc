#include "rpc/protocols/http/streams/state_watches.h"

#include <capnp/message.h>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "rpc/protocols/capnp/api_call.h"
#include "schema/fields.h"

namespace holdfast::rpc::http {

namespace {

using StateEvents = schema::Streams::WatchEvents;

// Each read checks the caller's permissions again, and renews the caller's login.
constexpr milliseconds kLockWaitLimit{30'000};
// Between reads, so that one event covers many changes of a busy lock.
constexpr auto kLockReadPause = 20 * kj::MILLISECONDS;
constexpr auto kLockRetryPause = 250 * kj::MILLISECONDS;

/// Encodes an answer as the API method for `request` does.
template <typename Results>
auto encode_answer(const Request& request, Answer answer, capnp::MessageBuilder& message) {
  auto root = message.initRoot<capnp::AnyPointer>();
  method_for(request).fill(std::move(answer), root);
  return root.asReader().getAs<Results>().getOutcome().getOk();
}

/// Repeats a blocking read of the locks.
class LocksWatch {
 public:
  LocksWatch(const StreamRequest& request, schema::Streams::Watch::Reader watch)
      : request_(request),
        watch_(watch),
        inspect_{string_of(watch.getLocks().getLock()), watch.getLocks().getHoldersOnly()},
        options_(request.options(/*lasts=*/true)) {}

  kj::Promise<Error> run() {
    return ask(request_.client.context, inspect_, options_)
        .then([this](Result<Answer> answer) -> kj::Promise<Error> {
          if (answer) return report(*std::move(answer)).then([this] { return run_after(kLockReadPause); });
          // An open watch outlasts elections. Its client receives leaderLost instead.
          const Errc code = answer.error().code;
          const bool is_transient = is_safe_to_retry(code) || is_unknown(code);
          if (digest_ && is_transient) return run_after(kLockRetryPause);
          return std::move(answer).error();
        });
  }

 private:
  kj::Promise<Error> run_after(kj::Duration pause) {
    return request_.client.channel.timer.afterDelay(pause).then([this] { return run(); });
  }

  kj::Promise<void> report(Answer answer) {
    const auto& state = std::get<LockReport>(answer);
    const Revision changed = state.changed;
    options_.wait = Wait{changed, kLockWaitLimit};
    const auto previous = std::exchange(digest_, state.digest);
    if (previous == digest_) return kj::READY_NOW;
    if (!previous) {
      auto written = request_.stream.send(watching_event(watch_));
      if (changed && changed.value() == watch_.getLocks().getAfter()) return written;
    }
    capnp::MallocMessageBuilder message;
    const auto ok = encode_answer<schema::Locks::InspectResults>(inspect_, std::move(answer), message);
    const auto event = new_event<StateEvents>("locks", ok.totalSize().wordCount * sizeof(capnp::word));
    auto params = event->call.params().initAs<StateEvents::LocksParams>();
    params.setId(watch_.getId());
    params.setLocks(ok.getLocks());
    params.setChangedRevision(changed.value());
    return request_.stream.send(event);
  }

  const StreamRequest& request_;
  const schema::Streams::Watch::Reader watch_;
  const InspectLocks inspect_;
  CallOptions options_;
  std::optional<std::uint64_t> digest_;  // of the client's state; empty until the watch is open
};

/// Reports the view of the member's ClusterMonitor.
class ClusterWatch {
 public:
  ClusterWatch(const StreamRequest& request, schema::Streams::Watch::Reader watch)
      : request_(request),
        watch_(watch),
        cluster_(request.client.context.cluster_monitor, request.client.options().share(), [this] {
          if (changed_) changed_->fulfill();
        }) {}

  /// The call only decides whether the caller may list the members.
  kj::Promise<Error> run() {
    return ask(request_.client.context, ListMembers{.serializable = true}, request_.options(/*lasts=*/false))
        .then([this](Result<Answer> answer) -> kj::Promise<Error> {
          if (!answer) return std::move(answer).error();
          return request_.stream.send(watching_event(watch_)).then([this] { return follow(); });
        });
  }

 private:
  kj::Promise<Error> follow() {
    const std::uint64_t version = cluster_.members_version();
    if (std::exchange(reported_version_, version) != version)
      return report().then([this] { return follow(); });
    auto changed = kj::newPromiseAndFulfiller<void>();
    changed_ = kj::mv(changed.fulfiller);
    return changed.promise.then([this] { return follow(); });
  }

  kj::Promise<void> report() {
    capnp::MallocMessageBuilder message;
    const auto ok =
        encode_answer<schema::Cluster::MembersResults>(ListMembers{}, cluster_.members(), message);
    const auto event = new_event<StateEvents>("cluster", ok.totalSize().wordCount * sizeof(capnp::word));
    auto params = event->call.params().initAs<StateEvents::ClusterParams>();
    params.setId(watch_.getId());
    params.setMembers(ok.getMembers());
    params.setLeader(ok.getLeader());
    std::set<std::string> endpoints;
    for (const MemberEntry& entry : cluster_.members().members) endpoints.insert(entry.client_endpoint);
    endpoints.erase("");
    auto list = params.initEndpoints(static_cast<unsigned>(endpoints.size()));
    unsigned index = 0;
    for (const std::string& endpoint : endpoints) list.set(index++, as_text(endpoint));
    return request_.stream.send(event);
  }

  const StreamRequest& request_;
  const schema::Streams::Watch::Reader watch_;
  kj::Own<kj::PromiseFulfiller<void>> changed_;
  ClusterMonitor::Observer cluster_;
  std::uint64_t reported_version_ = 0;
};

template <typename StateWatch>
kj::Promise<Error> run_counted(const StreamRequest& request, schema::Streams::Watch::Reader watch,
                               WatchBudget::Priority priority, WatchBudget::Access access) {
  auto counted = request.client.context.watches.count(request.options(/*lasts=*/false), 0, priority, access);
  if (!counted) return std::move(counted).error();
  auto state = kj::heap<StateWatch>(request, watch);
  auto running = state->run();
  return running.attach(kj::mv(state), *std::move(counted));
}

}  // namespace

kj::Promise<Error> watch_locks(const StreamRequest& request, schema::Streams::Watch::Reader watch) {
  return run_counted<LocksWatch>(request, watch, WatchBudget::Priority::kNormal,
                                 WatchBudget::Access::kRestricted);
}

kj::Promise<Error> watch_cluster(const StreamRequest& request, schema::Streams::Watch::Reader watch) {
  return run_counted<ClusterWatch>(request, watch, WatchBudget::Priority::kHigh,
                                   WatchBudget::Access::kPublic);
}

std::shared_ptr<EncodedEvent> watching_event(schema::Streams::Watch::Reader watch) {
  auto event = new_event<StateEvents>("watching");
  event->call.params().initAs<StateEvents::WatchingParams>().setId(watch.getId());
  return event;
}

}  // namespace holdfast::rpc::http
