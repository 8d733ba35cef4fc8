#include "tests/sim/past_reader.h"

#include <algorithm>
#include <utility>

#include "tests/sim/service.h"
#include "tests/sim/transaction_model.h"

namespace holdfast::sim {

namespace {

constexpr Duration kReadPatience = std::chrono::seconds(1);

/// The member could not answer then; that says nothing of the past.
bool is_busy(Errc code) { return is_safe_to_retry(code) || is_unknown(code); }

std::string describe(const config::Change& change) {
  return std::string(change.key()) + " of revision " + std::to_string(change.revision().value()) +
         (change.before ? ", after " + std::to_string(change.before.revision().value()) : "");
}

}  // namespace

PastReader::PastReader(Surroundings surroundings, Random random) : world_(surroundings), random_(random) {}

bool PastReader::idle() const {
  return std::none_of(waits_for_.begin(), waits_for_.end(), [](const auto& call) {
    const auto& [member, incarnation] = call.second;
    return member->up() && member->incarnation() == incarnation;
  });
}

void PastReader::next() {
  world_.after(milliseconds(random_.between(1, 100)), [this] {
    if (finishing_) return;
    Member& member = choose();
    if (member.serves()) random_.chance(75) ? read(member) : list(member);
    next();
  });
}

/// One whose process it has not asked yet, if it comes across one.
Member& PastReader::choose() {
  Member* chosen = nullptr;
  for (int i = 0; i < 3; ++i) {
    chosen = world_.members[random_.below(world_.members.size())].get();
    if (chosen->serves() && asked_[chosen->id()] != chosen->incarnation()) break;
  }
  asked_[chosen->id()] = chosen->incarnation();
  return *chosen;
}

config::KeyRange PastReader::any_range() {
  if (random_.chance(30)) return config::KeyRange::prefix("");
  if (random_.chance(50)) return config::KeyRange::prefix("/k/" + std::to_string(random_.below(3)));
  return {"/k/0/3", "/l/1"};
}

/// Most of them can be read; some are compacted, and some do not exist yet.
Revision PastReader::any_revision() {
  const Revision newest = world_.oracle.machine().revision();
  const Revision first = world_.oracle.machine().first_readable();
  if (random_.chance(3)) return newest + random_.between(1, 5);
  const std::uint64_t lowest = random_.chance(10) ? 0 : first.value();
  // The lowest ones may be compacted while they are read.
  const std::uint64_t highest =
      random_.chance(50) ? std::min(first.value() + 3, newest.value()) : newest.value();
  return std::max(Revision(1), Revision(random_.between(lowest, highest)));
}

PastReader::Standing PastReader::standing_of(const Member& member) {
  const state::Machine& machine = member.node()->machine();
  return {machine.revision(), member.node()->past_reads().index().exchanges(),
          machine.feature_level() >= state::level::kSecondRelease};
}

template <typename Then>
void PastReader::call(Member& member, std::uint64_t incarnation, rpc::Request request, Then then) {
  auto work = [this, &member, incarnation, request = std::move(request), then = std::move(then)]() mutable {
    const std::uint64_t number = ++last_call_;
    waits_for_[number] = {&member, incarnation};
    auto answered = [this, number, &member, before = standing_of(member),
                     then = std::move(then)](Result<rpc::Answer> answer) mutable {
      waits_for_.erase(number);
      world_.schedule.after(Duration(0),
                            [before, now = standing_of(member), then = std::move(then),
                             answer = std::move(answer)]() mutable { then(before, now, std::move(answer)); });
    };
    member.service().call(std::move(request), kReadPatience, {}, std::move(answered));
  };
  world_.schedule.after(world_.network.delay(), [&member, incarnation, work = std::move(work)]() mutable {
    member.run_if(incarnation, std::move(work));
  });
}

void PastReader::read(Member& member) {
  Reading reading{&member, member.incarnation(), {}, {}};
  reading.wanted.range = any_range();
  reading.wanted.revision = any_revision();
  reading.wanted.limit = random_.below(6);
  // So it is answered before the member has found its leader.
  reading.wanted.serializable = random_.chance(70);
  ask(std::move(reading));
}

void PastReader::ask(Reading reading) {
  rpc::Request request = reading.wanted;
  Member& member = *reading.member;
  const std::uint64_t incarnation = reading.incarnation;
  call(member, incarnation, std::move(request),
       [this, reading = std::move(reading)](const Standing& before, const Standing& now,
                                            Result<rpc::Answer> answer) mutable {
         if (!answer) return refused(reading, before, now, answer.error());
         take(std::move(reading), now, std::get<rpc::RangePage>(*answer));
       });
}

void PastReader::take(Reading reading, const Standing& now, const rpc::RangePage& page) {
  const Keys& keys = world_.oracle.versions().at(reading.wanted.revision);
  const std::string error =
      error_in(page, reading.wanted, keys, is_large(keys_in(reading.wanted.range, keys)));
  if (!error.empty()) {
    return world_.verdict.fail(Invariant::kVersions, reading.member->name() + ": a page of revision " +
                                                         std::to_string(reading.wanted.revision.value()) +
                                                         " " + error);
  }
  world_.verdict.count(Figure::kPastRead);
  if (!page.more || page.entries.empty() || finishing_) return;
  reading.exchanges = now.exchanges;
  reading.wanted.range.begin = std::string(page.entries.back().key()) + '\0';
  // Meanwhile what it reads may be compacted.
  world_.after(milliseconds(random_.below(random_.chance(50) ? 20 : 1500)),
               [this, reading = std::move(reading)]() mutable { ask(std::move(reading)); });
}

void PastReader::refused(const Reading& reading, const Standing& before, const Standing& now,
                         const Error& error) {
  if (is_busy(error.code) || (error.code == Errc::kCorrupt && reading.member->disk().damaged())) return;
  const Revision at = reading.wanted.revision;
  const std::string who = reading.member->name() + ": revision " + std::to_string(at.value());
  if (error.code == Errc::kFutureRevision) {
    if (at <= before.newest)
      world_.verdict.fail(Invariant::kVersions, who + " is refused as one to come, though it exists");
    return;
  }
  if (error.code != Errc::kCompacted)
    return world_.verdict.fail(Invariant::kVersions, who + " cannot be read: " + error.message);
  // A member that is low on memory does not keep compacted revisions for their readers.
  const bool has_quota = reading.member->options().bounds.memory.quota_bytes != 0;
  if (reading.exchanges == now.exchanges && !has_quota)
    return world_.verdict.fail(Invariant::kVersions, who + " is gone while somebody reads it page by page");
  if (at >= world_.oracle.machine().first_readable() && before.can_compact)
    world_.verdict.fail(Invariant::kVersions, who + " is refused as compacted, though it is not");
}

void PastReader::list(Member& member) {
  rpc::ListChanges wanted;
  wanted.range = any_range();
  if (random_.chance(50)) wanted.before = any_revision();
  wanted.limit = random_.below(20);
  call(member, member.incarnation(), wanted,
       [this, wanted](const Standing& before, const Standing&, Result<rpc::Answer> answer) {
         if (answer && before.can_compact)
           return take(wanted, before.newest, std::get<node::ChangesPage>(*answer));
         if (!answer && !is_busy(answer.error().code))
           world_.verdict.fail(Invariant::kVersions,
                               "past changes cannot be read: " + answer.error().message);
       });
}

/// The newest first, as far as they are not compacted. `newest`: of the member when it was asked.
void PastReader::take(const rpc::ListChanges& asked, Revision newest, const node::ChangesPage& page) {
  std::vector<config::Change> expected;
  for (const config::Change& change : world_.oracle.changes()) {
    const bool is_before = !asked.before || change.revision() < asked.before;
    if (is_before && asked.range.contains(change.key())) expected.push_back(change);
  }
  std::stable_sort(expected.begin(), expected.end(), [](const config::Change& a, const config::Change& b) {
    return a.revision() != b.revision() ? a.revision() > b.revision() : a.key() < b.key();
  });
  // What is written while the member answers may be there.
  auto next = expected.begin();
  while (next != expected.end() && next->revision() > newest &&
         (page.changes.empty() || *next != page.changes.front())) {
    ++next;
  }
  for (const config::Change& change : page.changes) {
    const std::string wanted = next == expected.end() ? "nothing" : describe(*next);
    if (next == expected.end() || *next++ != change) {
      return world_.verdict.fail(
          Invariant::kVersions,
          "the past changes of a range have " + describe(change) + " where " + wanted + " comes next");
    }
  }
  const bool is_whole =
      next == expected.end() || page.more || next->revision() < world_.oracle.machine().first_known_change();
  if (!is_whole)
    world_.verdict.fail(Invariant::kVersions, "the past changes of a range end above the oldest, at " +
                                                  std::to_string(next->revision().value()));
}

}  // namespace holdfast::sim
