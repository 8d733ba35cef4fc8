#include "state/reply.h"

#include "command.capnp.h"
#include "state/catalog_codec.h"
#include "state/message.h"

namespace holdfast::state {

namespace {

void write(const Transacted& from, schema::Transacted::Builder to) {
  to.setRevision(from.revision.value());
  to.setSucceeded(from.succeeded);
  to.setChanged(from.changed);
  auto steps = to.initSteps(static_cast<unsigned>(from.steps.size()));
  for (unsigned i = 0; i < steps.size(); ++i) {
    steps[i].setDeleted(from.steps[i].deleted);
    for (const Transacted& nested : from.steps[i].transaction) write(nested, steps[i].initTransaction());
  }
}

Transacted read(schema::Transacted::Reader from) {
  Transacted transacted{Revision(from.getRevision()), from.getSucceeded(), from.getChanged(), {}};
  const auto steps = from.getSteps();
  transacted.steps.reserve(steps.size());
  for (const auto step : steps) {
    StepDone& done = transacted.steps.emplace_back(StepDone{step.getDeleted(), {}});
    if (step.hasTransaction()) done.transaction.push_back(read(step.getTransaction()));
  }
  return transacted;
}

struct BodyWriter {
  schema::StoredReply::Builder to;

  void operator()(const Done& from) { to.initDone().setRevision(from.revision.value()); }
  void operator()(const LeaseGranted& from) {
    auto out = to.initLeaseGranted();
    out.setLease(from.lease.value());
    out.setTtlMs(static_cast<std::uint64_t>(from.ttl.count()));
    out.setFeatureLevel(from.feature_level);
  }
  void operator()(const Deleted& from) {
    auto out = to.initDeleted();
    out.setDeletedRevision(from.revision.value());
    out.setCount(from.count);
    out.setMore(from.more);
  }
  void operator()(const LockAnswer& from) {
    if (from.acquired.outer_lease) {
      auto nested = to.initNestedLock();
      nested.setNestedRevision(from.revision.value());
      nested.setOuterToken(from.acquired.token.value());
      nested.setOuterLease(from.acquired.outer_lease.value());
      return;
    }
    auto out = to.initLock();
    out.setLockRevision(from.revision.value());
    out.setToken(from.acquired.token.value());
    out.setPosition(from.acquired.position);
  }
  void operator()(const Transacted& from) { write(from, to.initTransacted()); }
  void operator()(const KeysEdited& from) { write_keys_edited(from, to.initKeysEdited()); }
};

Result<Reply> read_reply(schema::StoredReply::Reader from) {
  switch (from.which()) {
    case schema::StoredReply::DONE:
      return Reply(Done{Revision(from.getDone().getRevision())});
    case schema::StoredReply::LEASE_GRANTED: {
      const auto granted = from.getLeaseGranted();
      return Reply(LeaseGranted{LeaseId(granted.getLease()),
                                milliseconds(static_cast<milliseconds::rep>(granted.getTtlMs())),
                                granted.getFeatureLevel()});
    }
    case schema::StoredReply::DELETED: {
      const auto deleted = from.getDeleted();
      return Reply(Deleted{Revision(deleted.getDeletedRevision()), deleted.getCount(), deleted.getMore()});
    }
    case schema::StoredReply::LOCK: {
      const auto answer = from.getLock();
      return Reply(LockAnswer{Revision(answer.getLockRevision()),
                              {Token(answer.getToken()), static_cast<std::size_t>(answer.getPosition())}});
    }
    case schema::StoredReply::NESTED_LOCK: {
      const auto nested = from.getNestedLock();
      return Reply(LockAnswer{Revision(nested.getNestedRevision()),
                              {Token(nested.getOuterToken()), 0, LeaseId(nested.getOuterLease())}});
    }
    case schema::StoredReply::ERROR: {
      const auto error = from.getError();
      return Reply(fail(static_cast<Errc>(error.getCode()), string_of(error.getMessage()),
                        Revision(error.getErrorRevision())));
    }
    case schema::StoredReply::TRANSACTED:
      return Reply(read(from.getTransacted()));
    case schema::StoredReply::KEYS_EDITED:
      return Reply(read_keys_edited(from.getKeysEdited()));
  }
  return fail(Errc::kCorrupt, "a stored outcome is of a kind that this version does not know");
}

}  // namespace

Blob encode(const Reply& reply) {
  capnp::word scratch[64] = {};
  capnp::MallocMessageBuilder message(kj::arrayPtr(scratch, 64));
  auto to = message.initRoot<schema::StoredReply>();
  if (reply) {
    std::visit(BodyWriter{to}, *reply);
  } else {
    auto error = to.initError();
    error.setCode(static_cast<std::uint16_t>(reply.error().code));
    error.setMessage(reply.error().message);
    error.setErrorRevision(reply.error().revision.value());
  }
  return blob_of(message);
}

Result<Reply> decode_reply(const Blob& bytes) {
  return read_message<schema::StoredReply>(
      bytes, [](schema::StoredReply::Reader from) -> Result<Reply> { return read_reply(from); });
}

}  // namespace holdfast::state
