#include "tests/sim/clients/line.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "rpc/methods.h"
#include "tests/sim/service.h"

namespace holdfast::sim {

namespace {

constexpr milliseconds kMemberTimeout{400};
constexpr milliseconds kRetryPause{20};
constexpr milliseconds kBurstInterval{100};

}  // namespace

Line::Line(Stage& stage, Random random, int drift_permille)
    : stage_(stage),
      random_(random),
      clock_(stage.schedule, drift_permille),
      member_(random_.next() % 16),
      search_(Random(random_).fork()) {}

bool Line::is_definite(const Result<rpc::Answer>& answer) {
  return answer || !(is_unknown(answer.error().code) || is_safe_to_retry(answer.error().code));
}

void Line::attempt(const rpc::Request& request, Duration timeout, Duration limit, Done done) {
  send(member_, request, timeout, limit,
       [this, number = member_, done = std::move(done)](Result<rpc::Answer> answer, Source source) {
         if (number == member_) judge_member(answer, source);
         done(std::move(answer));
       });
}

void Line::judge_member(const Result<rpc::Answer>& answer, Source source) {
  if (is_definite(answer)) {
    is_suspect_ = false;
    return search_.reset();
  }
  if (source == Source::kLine || session::action_after(answer.error().code) == session::MemberAction::kLeave)
    return leave();
  is_suspect_ = true;
  search_.failed();
  start_due_round();
}

void Line::start_due_round() {
  if (!is_suspect_ || search_.due() > now()) return;
  const session::Search::Round round = search_.start_round(now(), 2 * faults.one_way);
  const std::size_t others = std::max<std::size_t>(stage_.members->size() - 1, 1);
  probe(member_ + 1 + round % others, round);
  if (search_.due() != kNever) at(search_.due(), [this] { start_due_round(); });
}

void Line::probe(std::size_t number, session::Search::Round round) {
  if (!is_suspect_) return;
  const Duration timeout = session::Search::kProbeInterval;
  send(number, rpc::KeepAlive{}, timeout, timeout + kMemberTimeout + 3 * faults.one_way,
       [this, number, round, next = now() + timeout](const Result<rpc::Answer>& answer, Source source) {
         if (!is_suspect_ || source == Source::kLine) return;
         if (answer || session::proves_member(answer.error().code)) return move_to(number);
         if (search_.repeats_probe(round, now()))
           at(std::max(next, now()), [this, number, round] { probe(number, round); });
       });
}

void Line::move_to(std::size_t number) {
  member_ = number;
  is_suspect_ = false;
}

void Line::send(std::size_t number, const rpc::Request& request, Duration timeout, Duration limit,
                Received done) {
  // Owners: the timer, and the responses to all copies of the request. The first of them counts.
  const auto waiting = std::make_shared<Received>(std::move(done));
  const Received finish = [waiting](Result<rpc::Answer> answer, Source source) {
    if (const Received first = std::exchange(*waiting, nullptr)) first(std::move(answer), source);
  };
  after(limit, [finish] { finish(fail(Errc::kUnknown, "no response"), Source::kLine); });
  if (faults.drops_requests) return;
  const auto send_copy = [&](Duration delay) {
    if (const Instant now = stage_.schedule.now();
        faults.sends_bursts && std::holds_alternative<rpc::KeepAlive>(request))
      delay = node::next_tick(now + delay, kBurstInterval) - now;
    // A proxy sends each copy to whichever cluster runs at that time.
    stage_.schedule.after(delay, [this, number, request, timeout, finish] {
      deliver(*(*stage_.members)[number % stage_.members->size()], request, timeout, finish);
    });
  };
  if (!random_.chance(faults.loss_percent)) send_copy(draw_delay());
  if (random_.chance(faults.duplicate_percent))
    send_copy(draw_delay() + milliseconds(random_.below(random_.chance(50) ? 100 : kLatestCopy.count())));
}

void Line::deliver(Member& member, const rpc::Request& request, Duration timeout, const Received& done) {
  if (stage_.schedule.now() < stage_.overloaded_until) {
    return stage_.schedule.at(stage_.overloaded_until, [this, &member, request, timeout, done] {
      deliver(member, request, timeout, done);
    });
  }
  const auto respond = [this, done](Result<rpc::Answer> answer, Source source = Source::kMember) {
    if (faults.drops_responses || random_.chance(faults.loss_percent)) return;
    stage_.schedule.after(draw_delay(), [done, answer = std::move(answer), source] { done(answer, source); });
  };
  if (!member.serves())
    return respond(fail(Errc::kUnknown, "the proxy cannot reach the member"), Source::kLine);
  member.run([this, &member, request, timeout, respond, floor = stage_.acknowledged] {
    rpc::CallOptions options;
    options.timeout = timeout;
    member.service().call(request, options, [this, &member, respond, floor](Result<rpc::Answer> answer) {
      if (answer) check_header(member, *answer, floor);
      respond(std::move(answer));
    });
  });
}

/// Every call of these clients is linearizable. etcd's API puts one of two revisions into its header.
void Line::check_header(Member& member, const rpc::Answer& answer, Revision floor) {
  const auto* const kept = std::get_if<rpc::KeptAlive>(&answer);
  if ((kept != nullptr ? kept->revision : member.service().context().read_fence.newest_known()) < floor)
    stage_.verdict.fail(Invariant::kLinearizableRead,
                        member.name() + " reports a revision below an acknowledged write");
  if (const auto* const done = std::get_if<state::Done>(&answer))
    stage_.acknowledged = std::max(stage_.acknowledged, done->revision);
}

void Line::attempt(const rpc::Request& request, Done done) {
  attempt(request, kMemberTimeout, kMemberTimeout + 3 * faults.one_way, std::move(done));
}

void Line::call(const rpc::Request& request, Instant deadline, Done done) {
  attempt(request, [this, request, deadline, done = std::move(done)](Result<rpc::Answer> answer) {
    if (is_definite(answer)) return done(std::move(answer));
    if (now() >= deadline) return done(fail(Errc::kUnknown, "the deadline has passed"));
    after(kRetryPause, [this, request, deadline, done] { call(request, deadline, done); });
  });
}

/// The jitter lets requests and responses overtake each other.
Duration Line::draw_delay() {
  if (!faults.has_jitter) return faults.one_way;
  const auto jitter = static_cast<std::uint64_t>(Duration(faults.one_way / 2).count());
  return faults.one_way - Duration(random_.below(random_.chance(20) ? jitter : jitter / 50));
}

}  // namespace holdfast::sim
