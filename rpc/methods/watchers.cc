#include "rpc/methods/watchers.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "rpc/accounts/watcher_list.h"
#include "rpc/auth/gate.h"
#include "rpc/member_info.h"
#include "rpc/member_round.h"

namespace holdfast::rpc {

namespace {

constexpr std::size_t kWatchesPerSlice = 2048;
constexpr std::size_t kWatcherRowBytes = 160;
// An open page of the console watches keys, but does not use them.
constexpr std::string_view kConsoleName = "holdfast console";

UserId watching_user(const Gate& gate, const ListedWatch& watch) {
  return watch.user ? watch.user : gate.user_of(watch.caller);
}

/// Returns false if the page is full.
bool add_watcher_row(WatcherRow row, Pager& pager, WatcherReport& report) {
  std::size_t bytes = kWatcherRowBytes + row.member.size() + row.user.size() + row.name.size();
  for (const config::KeyRange& range : row.ranges) bytes += range.begin.size() + range.end.size();
  if (!pager.take(bytes)) {
    pager.stop_at({.number = row.number, .name = row.member});
    return false;
  }
  report.watchers.push_back(std::move(row));
  return true;
}

/// Adds the counts, and fills the page from one member after the other.
Result<Answer> merge_watchers(const std::optional<Page>& page, MemberAnswers found) {
  std::vector<WatcherReport*> parts;
  WatcherReport all;
  for (Answer& answer : found.answers) {
    auto& part = std::get<WatcherReport>(answer);
    for (const auto count : {&WatcherReport::total, &WatcherReport::named, &WatcherReport::behind,
                             &WatcherReport::rejecting, &WatcherReport::hidden})
      all.*count += part.*count;
    if (!part.watchers.empty()) parts.push_back(&part);
  }
  all.missing = std::move(found.missing);
  std::ranges::sort(parts, {}, [](const WatcherReport* part) { return part->watchers.front().member; });
  Pager pager = *Pager::open(page.value_or(Page()));
  for (WatcherReport* const part : parts) {
    const bool fits = std::ranges::all_of(
        part->watchers, [&](WatcherRow& row) { return add_watcher_row(std::move(row), pager, all); });
    all.page = fits ? part->page : pager.end();
    if (!all.page.value_or("").empty()) break;
  }
  const std::string next = all.page.value_or("");
  if (!page && !next.empty())
    return fail(Errc::kLimitExceeded, "the watchers do not fit in one response; request them in pages");
  all.page = page ? PageEnd(next) : std::nullopt;
  return Answer(std::move(all));
}

/// Examines the watches of this member in slices. Owners: the call's tasks.
class WatcherScan : public std::enable_shared_from_this<WatcherScan> {
 public:
  using Done = Callback<void(WatcherReport, Pending)>;

  WatcherScan(const MemberInfo& member, const ListWatchers& request, Pager pager, Done done)
      : member_(member), request_(request), pager_(std::move(pager)), done_(std::move(done)) {}

  void schedule(Pending pending) {
    pending.schedule(kCostOfPage,
                     [self = shared_from_this()](Pending scheduled) { self->scan(std::move(scheduled)); });
  }

 private:
  void scan(Pending pending) {
    const state::Tables& tables = member_.node.machine().tables();
    const bool is_open = !pending.options().caller || tables.auth.mode() != auth::Mode::kOn;
    const UserId viewer = pending.user();
    const bool sees_all = is_open || state::has_access(tables, viewer, {How::kRead, What::kCluster});
    const config::KeyRange service = config::KeyRange::one(request_.service);
    const What kind = request_.service.empty() ? What::kKeys : What::kServices;
    const auth::NameRanges wanted =
        kind == What::kServices ? auth::NameRanges({{service.begin, service.end}})
                                : wanted_keys(is_open ? auth::NameRanges::all()
                                                      : member_.gate.readable(viewer, Right::Kind::kKeys));

    const auto& watches = member_.watchers.all();
    auto next = watches.lower_bound(next_number_);
    for (std::size_t done = 0; next != watches.end() && done < kWatchesPerSlice; ++next, ++done) {
      const ListedWatch& watch = next->second;
      if (watch.uses.front().what != kind || (request_.revision && watch.name == kConsoleName)) continue;
      if (std::ranges::any_of(watch.uses, [&](const Use& use) { return is_wanted(wanted, use); }))
        add(next->first, watch, wanted, sees_all || watching_user(member_.gate, watch) == viewer);
    }
    if (next != watches.end()) {
      next_number_ = next->first;
      return schedule(std::move(pending));
    }
    report_.page = pager_.end();
    done_(std::move(report_), std::move(pending));
  }

  static bool is_wanted(const auth::NameRanges& wanted, const Use& use) {
    return wanted.overlaps({use.range.begin, use.range.end});
  }

  /// The requested keys that are readable. The result refers to the request and to the permissions.
  auth::NameRanges wanted_keys(const auth::NameRanges& readable) const {
    std::vector<auth::NameRanges::Range> ranges;
    for (const config::KeyRange& range : request_.keys) ranges.push_back({range.begin, range.end});
    const auth::NameRanges requested(std::exchange(ranges, {}));
    auto one = requested.ranges().begin();
    auto other = readable.ranges().begin();
    while (one != requested.ranges().end() && other != readable.ranges().end()) {
      const bool ends_first = !one->end.empty() && (other->end.empty() || one->end < other->end);
      ranges.push_back({std::max(one->begin, other->begin), ends_first ? one->end : other->end});
      ++(ends_first ? one : other);
    }
    return auth::NameRanges(std::move(ranges));
  }

  void add(std::uint64_t number, const ListedWatch& watch, const auth::NameRanges& wanted, bool is_visible) {
    const Revision delivered = member_.watchers.delivered(watch);
    // An earlier rejection is not yet the result for the requested revision.
    const bool is_rejecting = watch.rejected && watch.rejected >= request_.revision;
    const bool is_behind = !is_rejecting && (watch.rejected || delivered < request_.revision);
    ++report_.total;
    if (!watch.name.empty()) ++report_.named;
    if (is_behind) ++report_.behind;
    if (is_rejecting) ++report_.rejecting;
    if (!is_visible) ++report_.hidden;

    const std::string& member = member_.identity.name;
    const Cursor& start = pager_.start();
    if (!is_visible || pager_.has_more() || std::tie(member, number) < std::tie(start.name, start.number) ||
        (request_.problems_only && !is_behind && !is_rejecting))
      return;
    const auth::User* const user = member_.gate.table().find(watching_user(member_.gate, watch));
    WatcherRow row{.member = member,
                   .user = user != nullptr ? user->name : "",
                   .address = watch.caller.client.empty() ? watch.caller.address : watch.caller.client,
                   .name = watch.name,
                   .protocol = watch.protocol,
                   .ranges = {},
                   .delivered = delivered,
                   .rejected = watch.rejected,
                   .number = number};
    for (const Use& use : watch.uses) {
      if (is_wanted(wanted, use)) row.ranges.push_back(use.range);
    }
    add_watcher_row(std::move(row), pager_, report_);
  }

  const MemberInfo& member_;
  const ListWatchers& request_;  // valid while the call is wanted
  Pager pager_;
  Done done_;
  WatcherReport report_;
  std::uint64_t next_number_ = 0;
};

/// For a request that other members authorize again, for the same caller.
CallOptions options_for_members(const Pending& pending, Duration within) {
  CallOptions options;
  options.caller = pending.options().caller;
  options.timeout = within * 2 / 5;
  options.reach = Reach::kThisMember;
  return options;
}

Error watch_not_open() {
  return {
      Errc::kInvalidArgument,
      "this client has no open watch of keys with that watchId; report again when the watch has reopened"};
}

Result<Answer> record_validation(const MemberInfo& member, WatcherList& watchers, std::uint64_t number,
                                 const ReportValidation& report, UserId user) {
  const auto found = watchers.all().find(number);
  if (found == watchers.all().end()) return fail(watch_not_open());
  const ListedWatch& watch = found->second;
  if (watch.watch == nullptr || watch.uses.front().what != What::kKeys ||
      (member.gate.table().mode() == auth::Mode::kOn && watching_user(member.gate, watch) != user))
    return fail(watch_not_open());
  if (const Revision delivered = watchers.delivered(watch); report.revision > delivered) {
    return fail(Errc::kInvalidArgument, "the watch has not delivered revision " +
                                            std::to_string(report.revision.value()) + "; it is at revision " +
                                            std::to_string(delivered.value()));
  }
  watchers.report(number, report.revision, report.is_rejected);
  return Answer(state::Done{report.revision});
}

}  // namespace

void ListWatchers::add_uses(Uses& uses) const {
  uses.login();
  if (!service.empty()) uses.names(How::kRead, What::kServices, service);
  for (const config::KeyRange& range : keys) uses.any_of(How::kRead, What::kKeys, range);
}

Result<void> ListWatchers::validate() const {
  if (keys.empty() == service.empty())
    return fail(Errc::kInvalidArgument, "set either keys or service to select the watchers");
  return state::first_error(state::check_count("the request", keys.size(), "ranges of keys", kMaxRanges),
                            state::check_text("the service's name", service, limits::kMaxNameBytes));
}

void ListWatchers::start(const MemberInfo& member, OtherMembers& others, Duration within,
                         Pending pending) const {
  auto pager = Pager::open(page.value_or(Page()));
  if (!pager) return pending.end(fail(std::move(pager).error()));
  pending.reached(Pending::Point::kQueued);
  auto scanned = [this, &member, &others, within](WatcherReport own, Pending call) {
    if (call.options().reach == Reach::kThisMember) return call.end(Answer(std::move(own)));
    const CallOptions options = options_for_members(call, within);
    query_other_members(member.node, others, *this, options, std::move(call),
                        [this, own = std::move(own)](MemberAnswers found, UserId) mutable {
                          found.answers.emplace_back(std::move(own));
                          return merge_watchers(page, std::move(found));
                        });
  };
  std::make_shared<WatcherScan>(member, *this, *std::move(pager), std::move(scanned))
      ->schedule(std::move(pending));
}

Result<void> ReportValidation::validate() const {
  if (!WatchAddress::parse(watch))
    return fail(Errc::kInvalidArgument, "watchId is malformed; pass the watchId with which the watch opened");
  if (!revision)
    return fail(Errc::kInvalidArgument, "the revision is 0; pass the revision that was validated");
  return {};
}

void ReportValidation::start(const MemberInfo& member, WatcherList& watchers, OtherMembers& others,
                             Duration within, Pending pending) const {
  const WatchAddress address = *WatchAddress::parse(watch);
  if (address.member == member.node.id()) {
    return pending.schedule_response(kCostOfPage, [this, &member, &watchers, address](Pending& scheduled) {
      return record_validation(member, watchers, address.number, *this, scheduled.user());
    });
  }
  const std::vector<MemberStatus> members = silent_members(member.node);
  const auto target = std::ranges::find(members, address.member, &MemberStatus::id);
  if (target == members.end() || pending.options().reach == Reach::kThisMember)
    return pending.end(fail(watch_not_open()));
  pending.reached(Pending::Point::kQueued);
  const CallOptions options = options_for_members(pending, within);
  const auto call = std::make_shared<Pending>(std::move(pending));  // owner: the callback
  call->keep(others.call({target->id, target->name, target->endpoint}, *this, options, options.timeout,
                         [call](ForwardResult result) {
                           if (result.fate != ForwardResult::Fate::kAnswered)
                             result.answer = fail(Errc::kUnavailable, "the watch's member did not respond");
                           Pending ending = std::move(*call);  // ending the call destroys the callback
                           ending.end(std::move(result.answer));
                         }));
}

}  // namespace holdfast::rpc
