#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/event_types.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/client_impl.h"
#include "client/cpp/link/engine.h"

namespace holdfast::client {

namespace {

// The library, the schema and the server use the same numbers. Each assertion names the last value.
static_assert(static_cast<int>(TimelineEvent::Kind::kPolicy) ==
              static_cast<int>(schema::Events::Kind::POLICY));
static_assert(std::size_t(TimelineEvent::Type::kIssuerChanged) == timeline::kHighest<timeline::Type>);
static_assert(std::size_t(schema::Events::Type::ISSUER_CHANGED) == timeline::kHighest<timeline::Type>);
static_assert(std::size_t(TimelineEvent::Cause::kMaxHoldTime) == timeline::kHighest<timeline::Cause>);
static_assert(std::size_t(schema::Events::Cause::MAX_HOLD_TIME) == timeline::kHighest<timeline::Cause>);

void write_timeline_filter(const TimelineOptions& options, schema::Events::Filter::Builder filter) {
  auto kinds = filter.initKinds(static_cast<unsigned>(options.kinds.size()));
  for (unsigned i = 0; i < kinds.size(); ++i)
    kinds.set(i, static_cast<schema::Events::Kind>(options.kinds[i]));
  filter.setService(as_text(options.service));
  filter.setLock(as_text(options.lock));
  filter.setPrefix(as_data(options.prefix));
  filter.setUser(as_text(options.user));
  if (options.since) filter.setSinceMs(count_of(*options.since));
  // Zero would mean no limit.
  if (options.until) filter.setUntilMs(std::max<std::uint64_t>(count_of(*options.until), 1));
}

TimelinePage read_timeline_page(schema::Events::EventList::Reader list) {
  using Time = std::chrono::sys_time<milliseconds>;
  TimelinePage page{.newest = string_of(list.getNewest()), .next = string_of(list.getPage().getNext())};
  for (const auto event : list.getEvents()) {
    page.events.push_back({.type = enum_of<TimelineEvent::Type>(event.getType()),
                           .cause = enum_of<TimelineEvent::Cause>(event.getCause()),
                           .time = Time(time_of(event.getTimeMs())),
                           .revision = event.getRevision(),
                           .user = string_of(event.getUser()),
                           .name = string_of(event.getName()),
                           .key = string_of(event.getKey()),
                           .id = string_of(event.getId()),
                           .detail = string_of(event.getDetail()),
                           .reason = string_of(event.getReason())});
    if (const auto folded = event.getFolded(); folded.getChanges() > 0) {
      page.events.back().folded = TimelineEvent::Folded{
          folded.getChanges(), folded.getKeys(), Time(time_of(folded.getSinceMs())), folded.getAtLeast()};
    }
  }
  for (const auto retention : list.getComplete()) {
    page.complete.push_back(
        {enum_of<TimelineEvent::Kind>(retention.getKind()), Time(time_of(retention.getSinceMs()))});
  }
  return page;
}

}  // namespace

Result<TimelinePage> Client::events(TimelineOptions options) {
  const auto ask = [options = std::move(options)](const sdk::Attempt& attempt) {
    auto request = attempt.link.events().listRequest();
    attempt.fill(request.initCall());
    write_timeline_filter(options, request.initFilter());
    request.setAfter(as_text(options.after));
    request.setSerializable(options.serializable);
    request.setFold(options.fold);
    auto page = request.initPage();
    page.setCursor(as_text(options.cursor));
    page.setLimit(options.limit);
    return sdk::ask_for_outcome<TimelinePage>(kj::mv(request), read_timeline_page);
  };
  return impl_->runtime->run<TimelinePage>([ask](sdk::Engine& engine) {
    return engine.caller().call<TimelinePage>({"list events", session::Repeat::kRead, engine.call_deadline()},
                                              ask);
  });
}

}  // namespace holdfast::client
