#include "tests/sim/catalog/session_checker.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "tests/sim/catalog/names.h"

namespace holdfast::sim {

namespace {

using Verb = state::KeyEdit::Verb;

std::vector<LeaseId> leases_ended_by(const state::Operation& operation, const state::Machine& machine) {
  // The RevocationChecker decides which leases a bulk revocation may end.
  if (const auto* const bulk = std::get_if<state::RevokeLeases>(&operation)) {
    std::vector<LeaseId> ended = bulk->leases;
    std::erase_if(ended, [&machine](LeaseId id) { return machine.leases().is_live(id); });
    return ended;
  }
  if (const auto* const revoke = std::get_if<state::RevokeLease>(&operation)) return {revoke->lease};
  if (const auto* const expiry = std::get_if<state::EndLeases>(&operation)) return expiry->leases;
  return {};
}

bool removes_node(const state::Operation& operation, const std::string& node) {
  const auto* const change = std::get_if<state::ChangeCatalog>(&operation);
  const auto* const removal = change != nullptr ? std::get_if<catalog::Deregister>(&change->edit) : nullptr;
  return removal != nullptr && removal->node == node && removal->service_id.empty() &&
         removal->check_id.empty();
}

std::string describe_session(LeaseId id) { return "session " + std::to_string(id.value()); }

}  // namespace

SessionChecker::Entry SessionChecker::entry_of(const config::KeyValue& key) {
  const config::KeyValue::Extras extras = key.extras();
  return {std::string(key.value()), extras.flags, extras.lock_index, extras.holder, key.lease(),
          key.mod_revision()};
}

void SessionChecker::begin_with(const state::Machine& machine) {
  for (const auto& [id, session] : machine.catalog().rows().sessions.all()) sessions_.emplace(id, *session);
  for (const auto& [key, until] : machine.tables().lock_delays.rows().all())
    delayed_until_.emplace(key, until);
  for (const auto& [key, row] : machine.config().all()) {
    if (is_session_key(key)) keys_.emplace(key, entry_of(row.now));
  }
}

std::vector<LeaseId> SessionChecker::check(const state::Command& command, const state::Applied& applied,
                                           const state::Machine& machine) {
  if (!applied.fresh) return {};
  now_ = machine.time();
  revision_ = machine.revision();
  if (const auto* const create = std::get_if<state::CreateSession>(&command.operation))
    created(create->session, applied.reply);

  std::vector<LeaseId> invalid;
  if (applied.reply) {
    follow(command.operation, *applied.reply);
    // A key that is deleted with its lease has no holder left to start a lock delay.
    std::erase_if(keys_, [&machine](const auto& row) {
      return row.second.lease && !machine.leases().is_live(row.second.lease);
    });
    for (const LeaseId id : leases_ended_by(command.operation, machine)) end(id);
    for (const auto& [id, session] : sessions_) {
      if (!has_its_checks(session) || removes_node(command.operation, session.node)) invalid.push_back(id);
    }
  }
  for (const LeaseId id : invalid) {
    if (machine.leases().is_live(id))
      verdict_.fail(Invariant::kSessions, describe_session(id) + " outlives its check or its node");
    verdict_.count(Figure::kSessionInvalidated);
    end(id);
  }
  compare(machine);
  return invalid;
}

void SessionChecker::created(const catalog::Session& session, const state::Reply& reply) {
  // Any other error means that the command did not run.
  if (!reply && reply.error().code != Errc::kInstanceNotFound) return;
  if (has_its_checks(session) != reply.has_value()) {
    verdict_.fail(Invariant::kSessions, reply ? "a session is created with a critical or missing check"
                                              : "a valid session is rejected: " + reply.error().message);
  }
  if (reply) sessions_.emplace(std::get<state::LeaseGranted>(*reply).lease, session);
}

/// Transactions on the keys of sessions contain only puts, and no request mixes these keys with others.
void SessionChecker::follow(const state::Operation& operation, const state::ReplyBody& reply) {
  if (const auto* const edit = std::get_if<state::EditKeys>(&operation)) {
    if (is_session_key(edit->edits.front().key)) edited(*edit, std::get<state::KeysEdited>(reply));
  } else if (const auto* const put = std::get_if<config::Put>(&operation)) {
    plain_put(put->key, put->value, put->lease);
  } else if (const auto* const removal = std::get_if<config::Delete>(&operation)) {
    std::erase_if(keys_, [removal](const auto& row) { return removal->range.contains(row.first); });
  } else if (const auto* const transaction = std::get_if<state::Transaction>(&operation)) {
    for (const state::Step& step : transaction->then) {
      if (const auto* const one = std::get_if<state::PutStep>(&step))
        plain_put(one->key, one->value, one->lease);
    }
  }
}

void SessionChecker::plain_put(const std::string& key, const Blob& value, LeaseId lease) {
  if (!is_session_key(key)) return;
  Entry& entry = keys_[key];
  entry.value = value.view();
  entry.lease = lease;
  entry.modified = revision_;
  if (entry.holder) verdict_.count(Figure::kHolderKept);
}

void SessionChecker::edited(const state::EditKeys& request, const state::KeysEdited& reply) {
  Entries draft = keys_;
  for (std::uint32_t i = 0; i < request.edits.size(); ++i) {
    const state::KeyEdit& edit = request.edits[i];
    const std::optional<Cause> expected = obstacle(edit, draft);
    const auto failure = std::ranges::find(reply.failures, i, &state::KeysEdited::Failure::edit);
    if (expected != (failure == reply.failures.end() ? std::nullopt : std::optional(failure->cause)))
      return report_mismatch(edit, expected);
    if (expected == Cause::kHeld) verdict_.count(Figure::kKeyHeld);
    if (expected == Cause::kLockDelay) verdict_.count(Figure::kKeyDelayed);
    if (!expected) write(edit, draft);
  }
  if (!reply.failures.empty()) return;
  keys_ = std::move(draft);
  for (const state::KeyEdit& edit : request.edits) {
    if (edit.verb == Verb::kLock) verdict_.count(Figure::kKeyAcquired);
  }
}

/// The workload's compare-and-swap edits come first in their requests, so they see no draft revision.
std::optional<SessionChecker::Cause> SessionChecker::obstacle(const state::KeyEdit& edit,
                                                              const Entries& keys) const {
  const auto found = keys.find(edit.key);
  const Entry present = found != keys.end() ? found->second : Entry();
  if (edit.verb == Verb::kLock) {
    if (!sessions_.contains(edit.session)) return Cause::kInvalidSession;
    if (present.holder && present.holder != edit.session) return Cause::kHeld;
    const auto delay = delayed_until_.find(edit.key);
    if (!present.holder && delay != delayed_until_.end() && now_ < delay->second) return Cause::kLockDelay;
  }
  const bool needs_holder = edit.verb == Verb::kUnlock || edit.verb == Verb::kCheckSession;
  if (needs_holder && (!present.holder || present.holder != edit.session)) return Cause::kNotHolder;
  const bool compares = edit.verb == Verb::kCas || (edit.verb == Verb::kDeleteCas && found != keys.end());
  if (compares && present.modified != edit.index) return Cause::kStaleIndex;
  return std::nullopt;
}

void SessionChecker::write(const state::KeyEdit& edit, Entries& keys) const {
  if (edit.verb == Verb::kCheckSession) return;
  if (edit.verb == Verb::kDeleteTree) {
    std::erase_if(keys, [&edit](const auto& row) { return row.first.starts_with(edit.key); });
  } else if (edit.verb == Verb::kDelete || edit.verb == Verb::kDeleteCas) {
    keys.erase(edit.key);
  } else {
    const auto [row, is_new] = keys.try_emplace(edit.key);
    Entry next = row->second;
    next.value = edit.value.view();
    next.flags = edit.flags;
    next.lease = {};
    if (edit.verb == Verb::kLock && !std::exchange(next.holder, edit.session)) ++next.lock_index;
    if (edit.verb == Verb::kUnlock) next.holder = {};
    if (is_new || next != row->second) next.modified = revision_;
    row->second = std::move(next);
  }
}

void SessionChecker::report_mismatch(const state::KeyEdit& edit, std::optional<Cause> expected) {
  if (expected == Cause::kHeld)
    return verdict_.fail(Invariant::kMutualExclusion, "a second session may acquire " + edit.key);
  if (expected == Cause::kLockDelay)
    return verdict_.fail(Invariant::kLockDelay, "the lock delay of " + edit.key + " is ignored");
  verdict_.fail(Invariant::kSessions, "an edit of " + edit.key + " with verb " +
                                          std::to_string(static_cast<int>(edit.verb)) +
                                          " has the wrong outcome");
}

/// The workload creates its sessions through agents, whose own check always passes.
bool SessionChecker::has_its_checks(const catalog::Session& session) const {
  const auto is_fine = [&](const std::string& id) {
    return id == catalog::kAgentCheckId || checks_.supports_sessions({session.node, id});
  };
  return std::ranges::all_of(session.node_checks, is_fine) &&
         std::ranges::all_of(session.service_checks, is_fine);
}

void SessionChecker::end(LeaseId id) {
  const auto ended = sessions_.extract(id);
  if (ended.empty()) return;
  const catalog::Session& session = ended.mapped();
  for (auto row = keys_.begin(); row != keys_.end();) {
    auto& [key, entry] = *row;
    if (entry.holder != id) {
      ++row;
      continue;
    }
    if (session.lock_delay.count() > 0)
      delayed_until_[key] = now_ + std::chrono::ceil<milliseconds>(session.lock_delay);
    verdict_.count(session.deletes_keys ? Figure::kHeldKeyDeleted : Figure::kHeldKeyReleased);
    entry.holder = {};
    entry.modified = revision_;
    row = session.deletes_keys ? keys_.erase(row) : std::next(row);
  }
}

/// A session holds far less than one command may release.
void SessionChecker::compare(const state::Machine& machine) {
  for (const auto& [id, session] : machine.catalog().rows().sessions.all()) {
    if (!sessions_.contains(id))
      verdict_.fail(Invariant::kSessions, describe_session(id) + " should not exist");
  }
  for (const auto& [id, session] : sessions_) {
    if (!machine.leases().is_live(id) || !machine.catalog().session(id))
      verdict_.fail(Invariant::kSessions, describe_session(id) + " has ended without a reason");
  }
  const auto [first, last] = machine.config().range(config::KeyRange::prefix(std::string(kSessionKeyPrefix)));
  for (auto row = first; row != last; ++row) {
    if (const std::string key(row->first); !keys_.contains(key))
      verdict_.fail(Invariant::kSessions, "key " + key + " should not exist");
  }
  for (const auto& [key, expected] : keys_) {
    const config::KeyValue* const stored = machine.config().find(key);
    if (stored == nullptr) return verdict_.fail(Invariant::kSessions, "key " + key + " is missing");
    if (stored->extras().holder != expected.holder)
      verdict_.fail(Invariant::kMutualExclusion, "key " + key + " has the wrong holder");
    if (entry_of(*stored) != expected)
      verdict_.fail(Invariant::kSessions,
                    "key " + key + " has the wrong value, flags, lock index or revision");
  }
}

}  // namespace holdfast::sim
