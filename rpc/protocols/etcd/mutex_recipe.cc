#include "rpc/protocols/etcd/mutex_recipe.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/limits.h"
#include "rpc/auth/audit_log.h"

namespace holdfast::rpc::etcd {

namespace {

constexpr std::chrono::seconds kOwnLeaseTtl{60};
// Nobody waits for it, but somebody may wait for the key to go.
constexpr std::chrono::seconds kRemovalTimeout{60};

/// A caller that waits for less leaves: what was begun is to be known all the same.
CallOptions options_of(const Invocation& invocation) {
  CallOptions options = invocation.options();
  options.timeout = std::max<Duration>(options.timeout, kDefaultCallTimeout);
  return options;
}

/// As Go's clients write it.
std::string hexadecimal(LeaseId lease) {
  std::array<char, 20> text{};
  const auto written =
      std::to_chars(text.data(), text.data() + text.size(), static_cast<std::int64_t>(lease.value()), 16);
  return {text.data(), written.ptr};
}

state::Compare is_at(std::string_view key, state::Compare::Target target, Revision revision) {
  return {config::KeyRange::one(key), target, state::Compare::Relation::kEqual, revision.value(), {}};
}

/// Whether the caller may still write the key that it put at `put_at`: its watches only end with the right to
/// read. A member that has not applied the put yet may not have that right yet either.
Result<void> check_right_to(const std::string& key, Revision put_at, ProtocolContext& context,
                            const CallOptions& options) {
  if (!options.caller || context.revision() < put_at) return {};
  const Request write = DeleteRange{config::Delete{config::KeyRange::one(key), {}}};
  // The caller is identified as for a read, because a waiter keeps its place when its token expires.
  return context.gate.check(*options.caller, context.gate.identify(options, GetRange{}), write);
}

/// Audits the denial of a waiter as that of a write to the waiter's key.
void audit_denied_waiter(const std::string& key, const Error& denial, ProtocolContext& context,
                         const CallOptions& options) {
  if (context.audit == nullptr) return;
  const Request write = Transact{{{}, {state::PutStep{key, {}, {}}}, {}}, {}};
  const Caller& caller = *options.caller;
  context.audit->record(context.wall_time(),
                        {caller, options.protocol, audited_user(context.gate, caller, caller.proven, write)},
                        write, fail(denial));
}

}  // namespace

config::KeyRange queue_of(const std::string& name) { return config::KeyRange::prefix(name + "/"); }

MutexRecipe* MutexRecipe::add(const Invocation& invocation, Responder& responder, Claim asked, Done done) {
  auto key = std::make_shared<MutexRecipe>(invocation, responder, std::move(asked), std::move(done));
  auto& detached = invocation.context.detached;
  key->self_ = detached.insert(detached.end(), key);
  invocation.context.loop.post(key->lifetime_.guard([key = key.get()] { key->grant(); }));
  return key.get();
}

MutexRecipe::MutexRecipe(const Invocation& invocation, Responder& responder, Claim asked, Done done)
    : context_(invocation.context),
      responder_(responder),
      options_(options_of(invocation)),
      asked_(std::move(asked)),
      done_(std::move(done)),
      lease_(asked_.lease),
      calls_(context_) {}

void MutexRecipe::grant() {
  if (!done_) return destroy_soon();
  if (lease_) return put();
  calls_.ask(state::GrantLease{kOwnLeaseTtl}, options_, [this](Result<Answer> granted) {
    if (!granted) return fail_with(status_of(granted.error()));
    lease_ = std::get<state::LeaseGranted>(*granted).lease;
    if (!done_) return remove();
    put();
  });
}

void MutexRecipe::put() {
  key_ = asked_.name + "/" + hexadecimal(lease_);
  const state::PutStep step{key_, Blob(asked_.value), lease_};
  Transact request;
  request.transaction.compares.push_back(is_at(key_, state::Compare::Target::kCreateRevision, {}));
  request.transaction.then = {step};
  request.transaction.otherwise = {step, state::ReadStep{}};
  request.reads.resize(3);
  request.reads.back().get.range = config::KeyRange::one(key_);
  calls_.ask(std::move(request), options_, [this](Result<Answer> answer) {
    if (answer) return put_done(std::get<TransactionAnswer>(*answer));
    // Made twice it does no more; and only so it is known whether there is a key.
    if (is_unknown(answer.error().code)) return put();
    fail_with(status_of(answer.error()));
  });
}

void MutexRecipe::put_done(const TransactionAnswer& answer) {
  put_at_ = answer.revision;
  is_new_ = answer.succeeded;
  if (is_new_) {
    created_ = answer.revision;
  } else if (answer.steps.size() == 2 && !answer.steps[1].found.entries.empty()) {
    created_ = answer.steps[1].found.entries.front().create_revision();
  } else {
    return fail_with(refusals::kTimedOut.status());
  }
  read_queue();
}

/// At the key and the one before it.
void MutexRecipe::read_queue() {
  GetRange get;
  get.range = queue_of(asked_.name);
  get.create_revision.most = created_;
  get.sort_by = SortBy::kCreateRevision;
  get.descending = true;
  get.limit = 2;
  get.keys_only = true;
  get.uncounted = true;
  calls_.ask(std::move(get), options_, [this](Result<Answer> answer) {
    if (answer) return found(std::get<RangePage>(*answer));
    tell(refuse(status_of(answer.error())));
    clean_up();
  });
}

void MutexRecipe::found(const RangePage& page) {
  const bool is_there = !page.entries.empty() && page.entries.front().key() == key_ &&
                        page.entries.front().create_revision() == created_;
  if (!is_there) return fail_with(asked_.lost);
  previous_.reset();
  if (page.entries.size() > 1) previous_ = page.entries.back();
  if (auto allowed = check_right_to(key_, put_at_, context_, options_); !allowed) {
    audit_denied_waiter(key_, allowed.error(), context_, options_);
    tell(refuse(status_of(allowed.error())));
  }
  if (!done_) return clean_up();
  if (previous_) return wait(page.revision.next());
  is_first_ = true;
  tell(First{key_, lease_, created_});
}

void MutexRecipe::wait(Revision from) {
  responder_.joined_queue();
  Status refused;
  CallOptions at_once = options_;
  at_once.at_once = true;
  for (const std::string_view key : {previous_->key(), std::string_view(key_)}) {
    WatchKeys request{{config::KeyRange::one(key), from}, {}, false};
    request.options.no_puts = true;
    // Answered at once: there is nothing to compare.
    calls_.ask(std::move(request), at_once, [&, this](Result<Answer> opened) {
      if (!opened) {
        refused = status_of(opened.error());
        return;
      }
      watches_.push_back(std::get<OpenedWatch>(*opened).watch);
      watches_.back()->tell(*this);
    });
  }
  if (refused.is_ok()) return;
  watches_.clear();
  tell(refuse(std::move(refused)));
  clean_up();
}

void MutexRecipe::ready() {
  const bool has_news = std::any_of(watches_.begin(), watches_.end(), [](const auto& watch) {
    const node::ConfigBatch batch = watch->take_keys(limits::kMaxReadPageBytes);
    return !batch.changes.empty() || batch.ended;
  });
  if (!has_news && check_right_to(key_, put_at_, context_, options_)) return;
  watches_.clear();
  read_queue();
}

void MutexRecipe::leave() {
  done_ = {};
  if (is_first_) return asked_.lease ? destroy_soon() : remove();
  // Else a call is under way: what it finds decides.
  if (watches_.empty()) return;
  watches_.clear();
  clean_up();
}

void MutexRecipe::tell(Outcome<First> outcome) {
  if (done_) std::exchange(done_, {})(std::move(outcome));
}

/// There is no key.
void MutexRecipe::fail_with(Status status) {
  tell(refuse(std::move(status)));
  if (asked_.lease || !lease_) return destroy_soon();
  remove();
}

void MutexRecipe::clean_up() {
  // If an earlier call created the key, and it is the first, that call may have been told that it holds the
  // lock.
  if (is_new_ || previous_) return remove();
  destroy_soon();
}

/// A key that a later call has written is left to that one. One that an earlier call created is removed only
/// while another key is before it: then nobody was told that it is the first.
void MutexRecipe::remove() {
  CallOptions options = options_;
  options.timeout = kRemovalTimeout;
  options.caller = nullptr;  // also when its caller has lost the right to the key
  const auto removed = [this](Result<Answer> answer) {
    if (!answer && is_unknown(answer.error().code)) return remove();
    destroy_soon();
  };
  if (!asked_.lease) return calls_.ask(state::RevokeLease{lease_}, options, removed);
  Transact request;
  request.transaction.compares.push_back(is_at(key_, state::Compare::Target::kModRevision, put_at_));
  if (!is_new_) {
    request.transaction.compares.push_back(
        is_at(previous_->key(), state::Compare::Target::kCreateRevision, previous_->create_revision()));
  }
  request.transaction.then = {state::DeleteStep{config::KeyRange::one(key_)}};
  request.reads.resize(1);
  calls_.ask(std::move(request), options, removed);
}

void MutexRecipe::destroy_soon() {
  context_.loop.post(lifetime_.guard([this] { context_.detached.erase(self_); }));
}

MutexCall::MutexCall(const Invocation& invocation, Responder& responder, MutexRecipe::Claim asked)
    : key_(MutexRecipe::add(invocation, responder, std::move(asked),
                            [this, &responder](const Outcome<MutexRecipe::First>& first) {
                              if (first) {
                                answer(*first, responder);
                                return responder.end({});
                              }
                              key_ = nullptr;
                              responder.end(first.error());
                            })) {}

MutexCall::~MutexCall() {
  if (key_) key_->leave();
}

void MutexCall::delivered() {
  if (key_) std::exchange(key_, nullptr)->keep();
}

}  // namespace holdfast::rpc::etcd
