#include "client/cpp/calls/lock_requests.h"

#include <kj/timer.h>

#include <array>
#include <utility>

#include "client/cpp/calls/pages.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {

using schema::Locks;

/// So long a member may keep an answer back, and so long a watch may rest on one that is cut off.
constexpr milliseconds kLongPoll{5000};
constexpr milliseconds kAfterSameReport{20};
constexpr milliseconds kAfterFailedPoll{500};
/// A member can wait for changes of one page only, so a longer report is polled.
constexpr milliseconds kAfterSameLongReport{1000};

std::string mode_name(Locks::Mode mode) {
  constexpr std::array kNames = {"exclusive", "shared", "permit", "candidate"};
  const auto number = static_cast<std::size_t>(mode);
  return number < kNames.size() ? kNames[number] : "unknown";
}

std::vector<client::LockInfo> read_locks(capnp::List<Locks::Lock>::Reader list) {
  std::vector<client::LockInfo> locks;
  for (const auto lock : list) {
    client::LockInfo& info = locks.emplace_back(client::LockInfo{string_of(lock.getLock()),
                                                                 {},
                                                                 {},
                                                                 lock.getPermits(),
                                                                 time_of(lock.getDelayMs()),
                                                                 time_of(lock.getAtLeastMs()),
                                                                 string_of(lock.getAtLeastOwner())});
    for (const auto holder : lock.getHolders()) {
      info.holders.push_back({holder.getToken(),
                              {holder.getLease()},
                              mode_name(holder.getMode()),
                              string_of(holder.getOwner()),
                              time_of(holder.getHeldMs()),
                              string_of(holder.getValue()),
                              holder.getAskedToResign(),
                              string_of(holder.getSuccessor()),
                              string_of(holder.getUnlockedBy()),
                              string_of(holder.getUnlockedWhy()),
                              time_of(holder.getAtLeastMs()),
                              holder.getValueRevision()});
    }
    for (const auto waiter : lock.getQueue()) {
      info.queue.push_back({waiter.getPosition(),
                            {waiter.getLease()},
                            mode_name(waiter.getMode()),
                            string_of(waiter.getOwner()),
                            time_of(waiter.getWaitingMs()),
                            string_of(waiter.getValue())});
    }
  }
  return locks;
}

client::LockReport read_report(Locks::Report::Reader in) {
  client::LockReport report{read_locks(in.getLocks()), {}, {}, in.getDigest()};
  for (const auto past : in.getPast()) {
    report.past.push_back({past.getToken(), mode_name(past.getMode()), string_of(past.getOwner()),
                           time_of(past.getWaitedMs()), time_of(past.getHeldMs()),
                           std::chrono::sys_time<milliseconds>(time_of(past.getEndedMs())),
                           enum_of<client::PastHolder::Ending>(past.getEnding()),
                           string_of(past.getUnlockedBy()), string_of(past.getUnlockedWhy()),
                           string_of(past.getOnce()), read_end_reason<client::EndReason>(past)});
  }
  for (const auto cycle : in.getCycles()) {
    std::vector<client::Blocked>& waits = report.cycles.emplace_back();
    for (const auto wait : cycle.getWaits()) {
      waits.push_back({string_of(wait.getLock()),
                       {wait.getLease()},
                       string_of(wait.getOwner()),
                       string_of(wait.getBlocker())});
    }
  }
  return report;
}

/// The first lock of a page may continue the last lock of the previous page.
void append_locks(std::vector<client::LockInfo>& all, std::vector<client::LockInfo> page) {
  if (!all.empty() && !page.empty() && all.back().lock == page.front().lock) {
    client::LockInfo& lock = all.back();
    append_items(lock.holders, std::move(page.front().holders));
    for (client::LockWaiter& waiter : page.front().queue) {
      waiter.position = lock.queue.size() + 1;  // the queue may have advanced between the pages
      lock.queue.push_back(std::move(waiter));
    }
    page.erase(page.begin());
  }
  append_items(all, std::move(page));
}

struct PagedReport {
  client::LockReport report;
  bool has_several_pages = false;
};

kj::Promise<Result<PagedReport>> ask_for_report(Engine& engine, LockQuery query, std::uint64_t seen,
                                                milliseconds wait) {
  auto ask = [query = std::move(query), seen, wait](const Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.locks().inspectRequest();
    attempt.fill(request.initCall());
    request.setLock(as_text(query.name));
    request.setHoldersOnly(query.options.holders_only);
    request.setPast(query.options.past);
    request.setCycles(query.options.cycles);
    request.setSerializable(query.options.serializable);
    request.setSeen(seen);
    request.setWaitMs(cursor.empty() ? count_of(wait) : 0);
    return ask_for_page<PagedReport>(kj::mv(request), cursor,
                                     [](Locks::Report::Reader in) { return PagedReport{read_report(in)}; });
  };
  const auto append = [](PagedReport& all, PagedReport page) {
    constexpr std::uint64_t kOddMultiplier = 0x100000001b3;
    append_locks(all.report.locks, std::move(page.report.locks));
    all.report.digest = all.report.digest * kOddMultiplier + page.report.digest;
    all.has_several_pages = true;
  };
  // An attempt gets half of the time that is left, and a member waits for half of that.
  return read_pages<PagedReport>(engine, {"show locks", std::move(ask), append, 4 * wait});
}

Result<client::LockReport> without_pages(Result<PagedReport> paged) {
  if (!paged) return fail(std::move(paged).error());
  return std::move(paged->report);
}

/// A write to the holder with that token. `make(locks)` returns the request, with its other fields.
template <typename Make>
kj::Promise<Result<std::uint64_t>> write_to_holder(Engine& engine, const std::string& what, std::string name,
                                                   Token token, Make make) {
  Request about{what + " \"" + name + "\"", session::Repeat::kNever, engine.call_deadline()};
  return engine.caller().call<std::uint64_t>(
      std::move(about), [name = std::move(name), token, make = std::move(make)](const Attempt& attempt) {
        auto request = make(attempt.link.locks());
        attempt.fill(request.initCall());
        request.setLock(as_text(name));
        request.setToken(token.value());
        return ask_for_outcome<std::uint64_t>(kj::mv(request),
                                              [](schema::Done::Reader done) { return done.getRevision(); });
      });
}

}  // namespace

kj::Promise<Result<std::vector<client::LockInfo>>> show_locks(Engine& engine, std::string name) {
  using LockList = std::vector<client::LockInfo>;
  auto ask = [name = std::move(name)](const Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.locks().showRequest();
    attempt.fill(request.initCall());
    request.setLock(as_text(name));
    return ask_for_page<LockList>(kj::mv(request), cursor,
                                  [](Locks::LockList::Reader list) { return read_locks(list.getLocks()); });
  };
  return read_pages<LockList>(engine, {"show locks", std::move(ask), append_locks});
}

kj::Promise<Result<client::LockReport>> inspect_locks(Engine& engine, LockQuery query) {
  return ask_for_report(engine, std::move(query), 0, milliseconds(0)).then([](Result<PagedReport> paged) {
    return without_pages(std::move(paged));
  });
}

kj::Promise<Result<client::LockReport>> await_locks(Engine& engine, LockQuery query, std::uint64_t seen) {
  using Report = Result<client::LockReport>;
  return ask_for_report(engine, query, seen, kLongPoll)
      .then([&engine, query, seen](Result<PagedReport> paged) -> kj::Promise<Report> {
        const bool awaits_rotation = !paged && engine.login().awaits_rotation(paged.error());
        const bool goes_on = paged ? paged->report.digest == seen
                                   : is_safe_to_retry(paged.error().code) || is_unknown(paged.error().code);
        if (!goes_on && !awaits_rotation) return without_pages(std::move(paged));
        Duration pause = awaits_rotation ? kRotationRetryInterval : kAfterFailedPoll;
        if (paged) pause = paged->has_several_pages ? kAfterSameLongReport : kAfterSameReport;
        return engine.loop().timer().afterDelay(delay(pause)).then([&engine, query, seen] {
          return await_locks(engine, query, seen);
        });
      });
}

kj::Promise<Result<std::vector<client::HeldKey>>> list_held_keys(Engine& engine,
                                                                 client::HeldKeyOptions options) {
  using HeldKeys = std::vector<client::HeldKey>;
  auto ask = [options = std::move(options)](const Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.locks().heldKeysRequest();
    attempt.fill(request.initCall());
    request.setPrefix(as_data(options.prefix));
    request.setSerializable(options.serializable);
    return ask_for_page<HeldKeys>(kj::mv(request), cursor, [](Locks::HeldKeyList::Reader list) {
      HeldKeys keys;
      for (const auto held : list.getKeys()) {
        keys.push_back({string_of(held.getKey()),
                        {held.getSession()},
                        string_of(held.getSessionName()),
                        string_of(held.getNode()),
                        held.getLockIndex(),
                        std::chrono::sys_time<milliseconds>(time_of(held.getChangedMs()))});
      }
      return keys;
    });
  };
  return read_pages<HeldKeys>(engine, {"list Consul's locks", std::move(ask), append_items<client::HeldKey>});
}

kj::Promise<Result<bool>> check_lock(Engine& engine, std::string name, Token token) {
  Request about{"check lock \"" + name + "\"", session::Repeat::kRead, engine.call_deadline()};
  return engine.caller().call<bool>(
      std::move(about), [name = std::move(name), token](const Attempt& attempt) {
        auto request = attempt.link.locks().checkRequest();
        attempt.fill(request.initCall());
        request.setLock(as_text(name));
        request.setToken(token.value());
        return ask_for_outcome<bool>(kj::mv(request),
                                     [](Locks::Checked::Reader checked) { return checked.getHolds(); });
      });
}

kj::Promise<Result<std::uint64_t>> proclaim(Engine& engine, std::string name, Token token,
                                            std::string value) {
  return write_to_holder(engine, "proclaim in election", std::move(name), token,
                         [value = std::move(value)](Locks::Client& locks) {
                           auto request = locks.proclaimRequest();
                           request.setValue(as_text(value));
                           return request;
                         });
}

kj::Promise<Result<std::uint64_t>> proclaim_again(Engine& engine, std::string name, Token token,
                                                  Proclamation lost) {
  Request about{"proclaim in election \"" + name + "\"", session::Repeat::kHarmless, engine.call_deadline()};
  return engine.caller().call<std::uint64_t>(
      std::move(about), [name = std::move(name), token, lost = std::move(lost)](const Attempt& attempt) {
        auto request = attempt.link.locks().proclaimRequest();
        attempt.fill(request.initCall());
        request.setLock(as_text(name));
        request.setToken(token.value());
        request.setValue(as_text(lost.value));
        request.setValueRevision(lost.revision);
        return ask_for_outcome<std::uint64_t>(kj::mv(request),
                                              [](schema::Done::Reader done) { return done.getRevision(); });
      });
}

kj::Promise<Result<std::uint64_t>> ask_to_resign(Engine& engine, std::string name, Token token,
                                                 std::string successor) {
  return write_to_holder(engine, "request the resignation of the leader of", std::move(name), token,
                         [successor = std::move(successor)](Locks::Client& locks) {
                           auto request = locks.askToResignRequest();
                           request.setSuccessor(as_text(successor));
                           return request;
                         });
}

kj::Promise<Result<std::uint64_t>> unlock(Engine& engine, std::string name, client::UnlockOptions options) {
  const Token token(options.token);
  return write_to_holder(engine, "unlock", std::move(name), token,
                         [options = std::move(options)](Locks::Client& locks) {
                           auto request = locks.unlockRequest();
                           request.setAtOnce(options.now);
                           request.setBy(as_text(options.by));
                           request.setWhy(as_text(options.why));
                           return request;
                         });
}

}  // namespace holdfast::sdk
