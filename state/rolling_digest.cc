#include "state/rolling_digest.h"

#include <algorithm>

namespace holdfast::state {

namespace {

// What a reply or an event begins with. Members of all versions compare their digests: DO NOT CHANGE OR REUSE
// THE NUMBERS.
enum class ReplyKind : std::uint64_t {
  kDone = 0,
  kLeaseGranted = 1,
  kDeleted = 2,
  kLockAnswer = 3,
  kTransacted = 4,
  kKeysEdited = 5
};
enum class EventKind : std::uint64_t { kConfig = 0, kRegistry = 1, kLock = 2, kCatalog = 3 };

// What a command, its reply and its events carry in common is already in the command's bytes: here is only
// what the machine decided.
struct Adder {
  RollingDigest& digest;

  void add(ReplyKind kind) { digest.add(static_cast<std::uint64_t>(kind)); }
  void add(EventKind kind) { digest.add(static_cast<std::uint64_t>(kind)); }

  void operator()(const Done& reply) {
    add(ReplyKind::kDone);
    digest.add(reply.revision.value());
  }
  void operator()(const LeaseGranted& reply) {
    add(ReplyKind::kLeaseGranted);
    digest.add(reply.lease.value());
  }
  void operator()(const Deleted& reply) {
    add(ReplyKind::kDeleted);
    digest.add(reply.revision.value());
    digest.add(reply.count);
    if (reply.more) digest.add(1);
  }
  void operator()(const LockAnswer& reply) {
    add(ReplyKind::kLockAnswer);
    digest.add(reply.revision.value());
    digest.add(reply.acquired.token.value());
    digest.add(reply.acquired.position);
    if (reply.acquired.outer_lease) digest.add(reply.acquired.outer_lease.value());
  }
  void operator()(const Transacted& reply) {
    add(ReplyKind::kTransacted);
    digest.add(reply.revision.value());
    digest.add((reply.succeeded ? 1 : 0) + (reply.changed ? 2 : 0));
    for (const StepDone& step : reply.steps) {
      digest.add(step.deleted);
      for (const Transacted& nested : step.transaction) (*this)(nested);
    }
  }
  void operator()(const KeysEdited& reply) {
    add(ReplyKind::kKeysEdited);
    digest.add(reply.revision.value());
    digest.add(reply.results.size());
    for (const KeysEdited::Failure& failure : reply.failures) {
      digest.add(failure.edit);
      digest.add(static_cast<std::uint64_t>(failure.cause));
    }
  }
  void operator()(const catalog::Change& change) {
    add(EventKind::kCatalog);
    digest.add(change.topic);
    digest.add(change.ended_session.value());
  }
  void operator()(const config::Change& change) {
    add(EventKind::kConfig);
    digest.add(change.is_put() ? 0 : 1);
    digest.add(change.key());
    digest.add(change.create_revision().value());
    digest.add(change.mod_revision().value());
    digest.add(change.version());
    if (!change.has_extras()) return;
    const config::KeyValue::Extras extras = change.extras();
    for (const std::uint64_t number : {extras.flags, extras.lock_index, extras.holder.value()})
      digest.add(number);
  }
  void operator()(const registry::Change& change) {
    add(EventKind::kRegistry);
    digest.add(change.removed ? 1 : 0);
    digest.add(change.service);
    digest.add(change.instance.id);
    digest.add(change.instance.mod_revision.value());
    if (change.kept_out) digest.add(1);
  }
  void operator()(const lock::Change& change) {
    add(EventKind::kLock);
    digest.add(static_cast<std::uint64_t>(change.type));
    digest.add(change.lock);
    digest.add(change.lease.value());
    digest.add(change.attempt);
    digest.add(change.token.value());
    digest.add(change.revision.value());
  }
};

}  // namespace

void RollingDigest::add(const Reply& reply) {
  if (reply) {
    std::visit(Adder{*this}, *reply);
  } else {
    // Not the message: its wording may improve from one version to the next.
    add(0x100 + static_cast<std::uint64_t>(reply.error().code));
    add(reply.error().revision.value());
  }
}

void RollingDigest::add(const Events& events) {
  std::ranges::for_each(events.keys, Adder{*this});
  std::ranges::for_each(events.instances, Adder{*this});
  std::ranges::for_each(events.claims, Adder{*this});
  std::ranges::for_each(events.topics, Adder{*this});
}

}  // namespace holdfast::state
