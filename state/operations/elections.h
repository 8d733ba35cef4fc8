#pragma once

#include <string>

#include "schema/lock.h"
#include "state/operations/operation.h"

/// What an election has beside the acquire and the release of its lock.
namespace holdfast::state {

/// The leader changes its value.
struct Proclaim {
  std::string lock;
  Token token;
  std::string value;
  Revision value_revision = {};  ///< of a proclamation that a restore has undone; zero: the value is new
};

template <>
struct OperationTraits<Proclaim> {
  static std::uint16_t level_of(const Proclaim& proclaim) {
    return proclaim.value_revision ? level::kValueRevisions : level::kLockModes;
  }

  static Result<void> validate(const Proclaim& proclaim) {
    return first_error(check_name("the election's name", proclaim.lock),
                       check_text("the leader's value", proclaim.value, lock::kMaxValueBytes));
  }
  static void add_uses(const Proclaim& proclaim, Uses& uses) {
    uses.names(How::kWrite, What::kLocks, proclaim.lock);
  }

  static void encode(const Proclaim& proclaim, auto to) {
    if (!proclaim.value_revision) return write_proclamation(proclaim, to.initProclaim());
    auto again = to.initProclaimAgain();
    write_proclamation(proclaim, again.initProclamation());
    again.setValueRevision(proclaim.value_revision.value());
  }
  static bool is_in(auto from) { return from.isProclaim() || from.isProclaimAgain(); }
  static Result<Proclaim> decode(auto from, const Blob&) {
    if (from.isProclaim()) return read_proclamation<Proclaim>(from.getProclaim());
    auto proclaim = read_proclamation<Proclaim>(from.getProclaimAgain().getProclamation());
    proclaim.value_revision = Revision(from.getProclaimAgain().getValueRevision());
    return proclaim;
  }

  static Reply apply(const Proclaim& proclaim, Tables& tables) {
    Revision revision = proclaim.value_revision;
    if (revision > tables.revision) {
      return fail(Errc::kFutureRevision, "the value's revision is above the cluster's revision " +
                                             std::to_string(tables.revision.value()) +
                                             "; omit it to proclaim a new value");
    }
    if (!revision && tables.feature_level >= level::kValueRevisions) revision = tables.at();
    auto done = tables.locks.proclaim(proclaim.lock, proclaim.token, proclaim.value, tables.moment(),
                                      tables.lock_changes, revision);
    if (!done) return fail(std::move(done).error());
    return Done{tables.left_at()};
  }
};

struct AskToResign {
  std::string lock;
  Token token;            ///< zero: any leader
  std::string successor;  ///< the owner or value of a waiting candidate; empty: the next
};

template <>
struct OperationTraits<AskToResign> {
  static std::uint16_t level_of(const AskToResign&) { return level::kLockModes; }

  static Result<void> validate(const AskToResign& ask) {
    return first_error(check_name("the election's name", ask.lock),
                       check_text("the successor's name", ask.successor, lock::kMaxValueBytes));
  }
  static void add_uses(const AskToResign& ask, Uses& uses) {
    uses.names(How::kWrite, What::kLocks, ask.lock);
  }

  static void encode(const AskToResign& ask, auto to) { write_succession(ask, to.initAskToResign()); }
  static bool is_in(auto from) { return from.isAskToResign(); }
  static Result<AskToResign> decode(auto from, const Blob&) {
    return read_succession<AskToResign>(from.getAskToResign());
  }

  static Reply apply(const AskToResign& ask, Tables& tables) {
    auto done =
        tables.locks.ask_to_resign(ask.lock, ask.token, ask.successor, tables.moment(), tables.lock_changes);
    if (!done) return fail(std::move(done).error());
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
