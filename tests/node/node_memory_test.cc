#include "tests/node/limited_leader.h"

namespace holdfast::node::memory_test {
namespace {

using Action = auth::Change::Action;

TEST_CASE_METHOD(Leader,
                 "as memory fills up, new data is rejected first, then leases and locks, then updates") {
  REQUIRE(propose(put_of("old")));
  REQUIRE(propose(instance("old")));
  const Token token = std::get<state::LockAnswer>(propose(acquire("old")).value()).acquired.token;

  const Error error = fill_with_keys();
  CHECK(error.code == Errc::kDiskFull);
  CHECK_THAT(error.message,
             Catch::Contains("the memory limit of n1 (4 MiB)") && Catch::Contains("--max-memory"));
  CHECK(percent_used() == 100);
  CHECK(is_rejected(put_of("tiny", 0)));
  CHECK(is_rejected(put_of("old", 1001)));
  CHECK(is_rejected(state::Transaction{{}, {}, {state::PutStep{"new", Blob("v"), {}}}}));
  CHECK(is_rejected(instance("new")));
  CHECK(propose(acquire("new")));

  CHECK(fill_with_leases(hours(1)).code == Errc::kDiskFull);
  CHECK(percent_used() == 110);
  CHECK(is_rejected(acquire("newer")));
  CHECK(is_rejected(auth::Change{Action::kAddUser, "ana"}));
  CHECK(propose(put_of("old")));
  CHECK(propose(state::Transaction{{}, {state::PutStep{"old", Blob("v"), {}}}, {}}));

  CHECK(fill_with_leases(seconds(30)).code == Errc::kDiskFull);
  CHECK(percent_used() == 120);
  CHECK(is_rejected(put_of("old", 1)));
  CHECK(is_rejected(state::MarkInstance{"web", "old", registry::Health::kWarning, std::string(129, 'n')}));
  CHECK(propose(state::MarkInstance{"web", "old", registry::Health::kWarning, std::string(128, 'n')}));
  CHECK(propose(state::MarkInstance{"web", "old", registry::Health::kWarning}));
  CHECK(propose(instance("old")));
  CHECK(propose(acquire("old")));
  CHECK(propose(state::ReleaseLock{"old", token}));
  CHECK(propose(state::Transaction{{}, {state::DeleteStep{config::KeyRange::one("old")}}, {}}));
  CHECK(propose(state::RevokeLease{lease}));

  CHECK(propose(delete_prefix("fill/")));
  CHECK(propose(put_of("new")));
}

TEST_CASE_METHOD(Leader, "full memory rejects a new maintenance flag, but not repeating or clearing a flag") {
  REQUIRE(propose(instance("flagged")));
  REQUIRE(propose(instance("serving")));
  fill_with_keys();
  REQUIRE(propose(state::SetMaintenance{"web", "flagged", true}));
  fill_completely();
  CHECK(is_rejected(state::SetMaintenance{"web", "serving", true}));
  CHECK(propose(state::SetMaintenance{"web", "flagged", true}));
  CHECK(propose(state::SetMaintenance{"web", "flagged", false}));
}

TEST_CASE_METHOD(Leader, "full memory rejects a request to resign only if it names a longer successor") {
  for (const char* value : {"leader", "next", "a longer name"}) REQUIRE(propose(candidate(value)));
  REQUIRE(propose(state::AskToResign{"election", {}, "next"}));
  fill_completely();
  CHECK(is_rejected(state::AskToResign{"election", {}, "a longer name"}));
  CHECK(propose(state::AskToResign{"election", {}, "next"}));
  CHECK(propose(state::AskToResign{"election", {}, ""}));
}

TEST_CASE_METHOD(Leader, "full memory rejects a new attempt only if it makes the waiting claim larger") {
  REQUIRE(propose(candidate("leader")));
  lock::Acquire waiting = candidate("next");
  REQUIRE(propose(waiting));
  fill_completely();
  CHECK(propose(waiting));

  ++waiting.attempt;
  std::vector<lock::Acquire> larger(3, waiting);
  larger[0].terms.value = "a longer value";
  larger[1].owner = "an owner";
  larger[2].terms.around = {lease};
  for (const lock::Acquire& request : larger) CHECK(is_rejected(request));
  CHECK(propose(waiting));
}

TEST_CASE_METHOD(Leader, "the note of each worker of a shared instance counts toward the memory quota") {
  using registry::Health;
  const auto mark_of = [](const state::RegisterInstance& request) {
    const registry::Instance& own = request.instance;
    return state::MarkInstance{request.service, own.id, own.health, own.note, own.lease};
  };
  auto deciding = worker(Health::kWarning, std::string(200, 'd'));
  const auto verbose = worker(Health::kPassing, std::string(1000, 'v'));
  auto quiet = worker(Health::kPassing, "");
  for (const auto& request : {verbose, deciding, quiet}) REQUIRE(propose(request));
  fill_completely();

  quiet.instance.note = std::string(150, 'q');  // shorter than the note of the instance
  CHECK(is_rejected(mark_of(quiet)));
  CHECK(is_rejected(quiet));
  CHECK(propose(mark_of(verbose)));
  CHECK(propose(verbose));

  const std::uint64_t before = node.memory().use.services;
  deciding.instance.health = Health::kPassing;
  REQUIRE(propose(mark_of(deciding)));
  CHECK(node.machine().tables().registry.find("web", "shared")->note == verbose.instance.note);
  CHECK(node.memory().use.services == before);
}

TEST_CASE_METHOD(Leader, "Consul's clients can repeat registrations and report checks at full memory") {
  using state::ChangeCatalog;
  const catalog::Node host{"host", "10.0.0.1"};
  const catalog::Service service{"web-1", "web"};
  const catalog::Check check{
      .id = "ttl", .service_id = "web-1", .kind = catalog::Check::Kind::kTtl, .interval = hours(1)};
  catalog::Register registration{host, {service}, {check}};
  const catalog::Maintain maintenance{host, "web-1", true, "upgrade"};
  REQUIRE(propose(ChangeCatalog{registration}));
  REQUIRE(propose(ChangeCatalog{maintenance}));
  fill_completely();

  CHECK(propose(ChangeCatalog{registration}));
  CHECK(propose(ChangeCatalog{maintenance}));
  registration.service.front().tags = {"new"};
  CHECK(is_rejected(ChangeCatalog{registration}));
  CHECK(is_rejected(ChangeCatalog{catalog::Maintain{host, "", true}}));
  CHECK(propose(ChangeCatalog{catalog::ReportTtl{{"host", "ttl"}, catalog::Health::kPassing, "fine"}}));
  CHECK(propose(ChangeCatalog{catalog::Maintain{host, "web-1", false}}));
}

TEST_CASE_METHOD(Leader, "a Consul key can be released at full memory, unless its value grows") {
  using Verb = state::KeyEdit::Verb;
  const state::CreateSession create{{.node = "host"}, hours(1), "10.0.0.1"};
  const LeaseId session = std::get<state::LeaseGranted>(propose(create).value()).lease;
  const auto edit = [session](Verb verb, std::size_t bytes) {
    return state::EditKeys{{state::KeyEdit{verb, "key", Blob(std::string(bytes, 'v')), 0, {}, session}}};
  };
  const auto holder = [this] { return node.machine().tables().config.find("key")->extras().holder; };
  REQUIRE(propose(edit(Verb::kLock, 10)));
  REQUIRE(holder() == session);
  fill_completely();
  CHECK(is_rejected(edit(Verb::kUnlock, 1000)));
  CHECK(propose(edit(Verb::kUnlock, 10)));
  CHECK(holder() == LeaseId());
}

TEST_CASE_METHOD(Leader, "low memory is a warning before writes are rejected, and never a health condition") {
  while (!node.memory().warning) REQUIRE(propose(put_of("k" + std::to_string(++names))));
  CHECK(percent_used() == 80);
  CHECK(node.memory().warning->name == "low_memory");
  fill_with_keys();
  wait(seconds(3));
  CHECK_THAT(node.memory().warning->reason, Catch::Contains("new data is rejected"));
  CHECK(node.conditions().empty());
  REQUIRE(propose(delete_prefix("k")));
  CHECK_FALSE(node.memory().warning);
}

TEST_CASE_METHOD(Leader, "a burst of writes cannot overshoot the memory quota") {
  std::vector<std::optional<state::Reply>> replies(3000);
  for (auto& reply : replies) begin(put_of("k" + std::to_string(++names)), reply);
  settle();
  CHECK(replies.front().value());
  CHECK(replies.back().value().error().code == Errc::kDiskFull);
  CHECK(percent_used() >= 99);
  CHECK(percent_used() <= 100);
}

TEST_CASE_METHOD(Leader, "a large value counts two thirds, but never less than a smaller value") {
  std::uint64_t before = 0;
  for (const std::size_t bytes : {700, 767, 768, 769, 1000, 1296, 1400, 30'000}) {
    REQUIRE(propose(put_of("key", bytes)));
    CHECK(node.memory().use.keys >= before);
    before = node.memory().use.keys;
  }
  CHECK(before / 1000 == 20);
}

TEST_CASE_METHOD(Leader, "one large value cannot take the memory that is reserved for leases") {
  CHECK_THAT(fill_with_keys(300'000).message, Catch::Contains("memory limit"));
  CHECK(is_rejected(put_of("huge", 1'600'000)));
  CHECK(percent_used() <= 105);
  REQUIRE(propose(delete_prefix("")));
  CHECK_THAT(propose(put_of("huge", 1'600'000)).error().message,
             Catch::Contains("this write needs 1 MiB more"));
}

TEST_CASE_METHOD(Leader, "a retried write whose outcome is stored is not rejected for lack of memory") {
  const state::Reply first = propose(put_of("once"), {lease, 1, 1});
  fill_with_keys();
  fill_with_leases(seconds(30));
  CHECK(propose(put_of("once"), {lease, 1, 1}).value() == first.value());
  CHECK(propose(put_of("once"), {lease, 2, 1}).error().code == Errc::kDiskFull);
}

TEST_CASE_METHOD(Leader, "an administrator can log in and open a session however full the memory is") {
  REQUIRE(propose(auth::Change{Action::kAddUser, "admin", {}, {}, "hash"}));
  REQUIRE(propose(auth::Change{Action::kGrantRoles, "admin", {"root"}}));
  REQUIRE(propose(auth::Change{Action::kAddUser, "app", {}, {}, "hash"}));
  REQUIRE(propose(auth::Change{Action::kEnable}));
  const state::Author admin{node.machine().auth().id_of("admin")};
  const state::Author app{node.machine().auth().id_of("app")};

  fill_with_leases(hours(1));
  CHECK(propose(state::AddToken{"first", "app", hours(1), "hash"}));
  CHECK(propose(state::GrantLease{hours(1)}, {}, admin));
  fill_with_leases(seconds(30));
  CHECK(is_rejected(state::AddToken{"second", "app", hours(1), "hash"}));
  CHECK(is_rejected(state::GrantLease{hours(1)}, admin));
  CHECK(propose(state::AddToken{"third", "admin", hours(1), "hash"}));
  CHECK(propose(state::GrantLease{seconds(30)}, {}, admin));
  CHECK(propose(auth::Change{Action::kRemoveUser, "app"}, {}, admin));
}

TEST_CASE_METHOD(Leader, "quotas can be set, and leases and runs removed, at full memory") {
  fill_completely();
  CHECK(propose(state::SetQuota{"all", {{{Right::Kind::kKeys, Right::kWrite}}, 1000}}));
  CHECK(propose(state::RemoveQuota{"all"}));
  CHECK(propose(state::ForgetRuns{}));
  CHECK(propose(state::RevokeLeases{{lease}}));
}

TEST_CASE_METHOD(Leader, "a holder can start its run at full memory") {
  const Token first = std::get<state::LockAnswer>(propose(acquire("job")).value()).acquired.token;
  lock::Acquire request{"job", new_lease(), lock::Mode::kExclusive, "", true, {}, 1};
  request.terms = {.once = "monday", .defers_run = true};
  REQUIRE(propose(request));
  REQUIRE(propose(state::ReleaseLock{"job", first}));
  fill_completely();
  CHECK(propose(lock::StartRun{"job", first.next()}));
}

TEST_CASE_METHOD(Leader, "a lease that was revoked by force cannot be renewed, and expires after its TTL") {
  const LeaseId held = std::get<state::LeaseGranted>(propose(state::GrantLease{seconds(5)}).value()).lease;
  REQUIRE(propose(config::Put{"key", Blob("v"), held, {}}));
  const auto renewed_ttl = [&] {
    std::optional<milliseconds> ttl;
    node.keep_alive({held}, seconds(1),
                    [&](Result<std::vector<KeptAlive>> kept) { ttl = kept.value().front().ttl; });
    wait(milliseconds(10));
    return ttl.value();
  };
  REQUIRE(propose(state::RevokeLeases{{held}}));
  CHECK(renewed_ttl() == seconds(5));
  REQUIRE(propose(state::RevokeLeases{{held}, true}));
  wait(seconds(4));
  CHECK(renewed_ttl() == seconds(0));
  CHECK(node.machine().leases().is_live(held));
  wait(seconds(2));
  CHECK(node.machine().config().find("key") == nullptr);
}

TEST_CASE_METHOD(LeaderWithQuota,
                 "a quota rejects new keys and runs first, and claims at a second threshold") {
  REQUIRE(propose(put_of("fill/old")));
  const Token token = std::get<state::LockAnswer>(propose(acquire("fill/old")).value()).acquired.token;
  const Error error = fill_with_keys(10);
  CHECK((error.code == Errc::kDiskFull && error.reason == Reason::kQuotaExceeded));
  CHECK_THAT(error.message, Catch::Contains("quota \"team\""));
  CHECK((used() <= kTeamBytes && used() > kTeamBytes - 1000));
  CHECK(is_rejected(put_of("fill/old", 2000)));
  CHECK(
      is_rejected(state::Transaction{{}, {}, {state::PutStep{"fill/new", Blob(std::string(100, 'v')), {}}}}));
  CHECK(is_rejected(run("nightly")));
  CHECK(propose(put_of("other")));

  state::RegisterInstance registration = instance("1");
  registration.service = "fill/web";
  CHECK(propose(registration));
  CHECK(propose(config::Put{"fill/leased", Blob("v"), lease, {}}));
  CHECK(fill([this](const std::string& name) { return acquire(name); }).reason == Reason::kQuotaExceeded);
  CHECK((used() <= kClaimBytes && used() > kClaimBytes - 2000));
  CHECK(is_rejected(config::Put{"fill/leased", Blob(std::string(2000, 'v')), lease, {}}));

  CHECK(propose(registration));
  CHECK(propose(put_of("fill/old")));
  CHECK(propose(acquire("fill/old")));
  CHECK(propose(state::ReleaseLock{"fill/old", token}));
  CHECK(propose(delete_prefix("fill/")));
  CHECK(propose(state::RevokeLease{lease}));
  CHECK(used() == 0);
  CHECK(propose(put_of("fill/new")));
}

TEST_CASE_METHOD(LeaderWithQuota, "forgetting runs makes room in their quota") {
  for (;;) {
    const lock::Acquire request = run(std::to_string(++names));
    const state::Reply reply = propose(request);
    if (!reply) break;
    REQUIRE(propose(state::ReleaseLock{request.lock, std::get<state::LockAnswer>(*reply).acquired.token}));
  }
  CHECK(used() <= kTeamBytes);
  CHECK(propose(run("1")).error().code == Errc::kLockHeld);
  REQUIRE(propose(state::ForgetRuns{"fill/"}));
  CHECK(propose(run("1")));
}

TEST_CASE_METHOD(LeaderWithQuota, "a quota that only warns, or was removed, rejects nothing") {
  fill_with_keys();
  SECTION("warns") { set_quota(true); }
  SECTION("removed") { REQUIRE(propose(state::RemoveQuota{"team"})); }
  CHECK(propose(put_of("fill/large", 2 * kTeamBytes)));
}

TEST_CASE_METHOD(LeaderWithQuota, "pending writes count toward a quota until they are applied") {
  std::vector<std::optional<state::Reply>> replies(100);
  config::Put put = put_of("");
  const bool succeeds = GENERATE(true, false);
  if (!succeeds) put.expected = Revision(1);
  for (auto& reply : replies) {
    put.key = "fill/" + std::to_string(++names);
    begin(put, reply);
  }
  settle();
  CHECK(replies.front().value().has_value() == succeeds);
  CHECK(replies.back().value().error().reason == Reason::kQuotaExceeded);
  CHECK(used() <= kTeamBytes);
  REQUIRE(propose(delete_prefix("fill/")));
  fill_with_keys();
  CHECK(used() > kTeamBytes - 2000);
}

TEST_CASE_METHOD(LeaderWithQuota, "a quota does not reject the retry of a pending or applied write") {
  const config::Put put = put_of("fill/once", kTeamBytes * 3 / 4);
  std::optional<state::Reply> first;
  begin(put, first, {lease, 1, 1});
  SECTION("pending") {}
  SECTION("applied") {
    REQUIRE(propose(delete_prefix("fill/")));
    fill_with_keys();
  }
  const state::Reply retried = propose(put, {lease, 1, 1});
  CHECK(retried.value() == first.value().value());
  CHECK(propose(put_of("fill/next", kTeamBytes * 3 / 4), {lease, 2, 1}).error().reason ==
        Reason::kQuotaExceeded);
}

TEST_CASE_METHOD(Leader, "the records of runs and past holders never fill the memory quota") {
  const bool uses_once = GENERATE(true, false);
  const auto cycle = [&](const lock::Acquire& request) {
    const state::Reply reply = propose(request);
    if (reply)
      REQUIRE(propose(state::ReleaseLock{request.lock, std::get<state::LockAnswer>(*reply).acquired.token}));
    return reply.has_value();
  };
  for (bool is_granted = true; is_granted;) {
    const std::string name = std::to_string(++names);
    lock::Acquire request = acquire(uses_once ? "cron" : name + std::string(900, 'n'));
    if (uses_once) request.terms.once = name;
    is_granted = cycle(request);
  }
  CHECK(percent_used() == 50);
  CHECK(cycle(acquire("deploy")));
  CHECK(propose(put_of("key")));
}

TEST_CASE("the leader compacts the history early for a writer that only overwrites, or creates and deletes") {
  const bool deletes = GENERATE(true, false);
  Options options = limited();
  options.bounds.memory.quota_bytes = 100'000;
  Leader leader(options);
  for (int round = 0; round < 20; ++round) {
    for (int i = 0; i < (deletes ? 50 : 1000); ++i) {
      REQUIRE(leader.propose(put_of(deletes ? std::to_string(++leader.names) : "counter", 10)));
      if (deletes) REQUIRE(leader.propose(delete_prefix("")));
    }
    leader.wait(seconds(2));
  }
  CHECK(leader.node.machine().first_watchable() > Revision(1));
  CHECK_FALSE(leader.node.memory().warning);
}

TEST_CASE_METHOD(Leader, "a delete at the quota keeps the history until new data needs the room") {
  const std::string prefix = GENERATE("fill/", "fill/1");
  fill_with_keys(0);
  wait(seconds(2));
  REQUIRE(propose(delete_prefix(prefix)));
  wait(seconds(10));
  CHECK(node.machine().first_watchable() == Revision(1));

  fill_with_keys(0);
  wait(seconds(10));
  CHECK(node.machine().first_watchable() > Revision(1));
  CHECK(propose(put_of("more")));
}

TEST_CASE("a history that is kept forever is not compacted for memory, and the error names the command") {
  Leader leader(limited({milliseconds(0), 0}));
  Error error;
  for (int round = 0; round < 10; ++round) {
    error = leader.fill_with_keys(0);
    REQUIRE(leader.propose(delete_prefix("")));
    leader.wait(seconds(2));
  }
  CHECK(leader.node.machine().first_watchable() == Revision(1));
  CHECK_THAT(error.message, Catch::Contains("run holdfast compact"));
  // A client that keeps reading an old revision must not keep the memory in use.
  leader.node.past_reads().index().pin(Revision(1));
  REQUIRE(leader.propose(state::CompactHistory{leader.node.machine().revision().next()}));
  leader.wait(seconds(1));
  CHECK(leader.percent_used() == 0);
}

TEST_CASE_METHOD(Leader, "the smallest memory quota of all members applies, also while that member is down") {
  const auto change_to = [&](const raft::Membership& target) {
    node.change_membership(target, seconds(1), [](const Result<Index>& index) { CHECK(index); });
    settle();
  };
  const auto connect_with = [&](MemoryLimit limit) {
    raft::PeerInfo info{"data-2"};
    info.memory = limit;
    node.peer_connected(MemberId(2), "n2:2379", info);
    settle();
  };
  raft::Membership membership = node.membership();
  membership.learners.push_back({MemberId(2), "n2", "n2:2380", "data-2"});
  change_to(membership);
  connect_with({});  // an older version
  CHECK(node.memory().quota_bytes == kQuota);
  connect_with({2 << 20, kQuota / 2});
  node.peer_lost(MemberId(2));
  CHECK_THAT(fill_with_keys().message, Catch::Contains("the memory limit of n2 (2 MiB)"));
  CHECK(percent_used() == 50);
  membership.learners.clear();
  change_to(membership);
  CHECK(propose(put_of("new")));
}

TEST_CASE("writes wait for a checkpoint while the log and the unsaved history fill their memory") {
  Leader leader(limited({}, 100'000));
  std::optional<state::Reply> reply;
  do {
    reply.reset();
    leader.begin(put_of("key", 10'000), reply);
    leader.wait(milliseconds(20));
  } while (reply && leader.node.machine().revision() < Revision(20));
  REQUIRE_FALSE(reply);

  SECTION("and continue when the checkpoint is durable") {
    leader.checkpoints.sync();
    leader.wait(milliseconds(20));
    CHECK(reply.value());
  }
  SECTION("but not for long: then only writes that need no memory are accepted") {
    leader.wait(seconds(2));
    CHECK(reply.value());
    CHECK(leader.propose(put_of("key")).error().code == Errc::kOverloaded);
    CHECK(leader.propose(delete_prefix("key")));
    for (int i = 0; i < 2; ++i) {
      leader.checkpoints.sync();
      leader.wait(milliseconds(200));
    }
    CHECK(leader.propose(put_of("key")));
  }
}

TEST_CASE_METHOD(OneNode, "a follower accepts no entries while its log waits for a slow checkpoint") {
  constexpr MemberId kOther(2);
  constexpr Term kTerm(1);
  raft::Restored restored = alone();
  restored.membership.voters.push_back({kOther, "n2", "n2:2380", "data-2"});
  Node node(limited({}, 100'000), ports(), std::move(restored), std::make_unique<state::Machine>());
  node.start();
  node.peer_connected(kOther, "n2:2379", {"data-2"});
  const Blob put = *state::encode({{}, ClusterTime(0), put_of("key", 10'000)});
  const auto append = [&] {
    const Index last = node.status().last;
    raft::AppendEntries entries{last, last ? kTerm : Term(), last.next(), 0, Index(), {}};
    entries.entries.push_back({kTerm, last.next(), raft::EntryKind::kCommand, put, nullptr});
    node.receive({kOther, MemberId(1), kTerm, std::move(entries)});
    pass(node, milliseconds(1));
  };
  for (int i = 0; i < 30; ++i) append();
  CHECK(node.status().last == Index(10));

  SECTION("until the checkpoint is durable") {
    checkpoints.sync();
    settle();
  }
  SECTION("unless the disk is low, because the entry may be a delete") {
    node.space_changed({raft::DiskSpace::kLow, 1 << 20, 64 << 20});
    raft::AppendEntries entries{Index(10), kTerm, Index(10), 0, Index(), {}, true};
    entries.entries.push_back({kTerm, Index(11), raft::EntryKind::kCommand, put, nullptr});
    node.receive({kOther, MemberId(1), kTerm, std::move(entries)});
  }
  append();
  CHECK(node.status().last > Index(10));
}

/// The backlog has room for nine of its puts.
struct BusyLeader : Leader {
  explicit BusyLeader(Options options = limited({}, 100'000)) : Leader(std::move(options)) {}

  void write(int count) {
    for (int i = 0; i < count; ++i) {
      std::optional<state::Reply> reply;
      begin(put_of("key", 10'000), reply);
      for (int turn = 0; turn < 3; ++turn) {
        wait(milliseconds(100));
        checkpoints.sync();
      }
      REQUIRE(reply.value());
    }
  }
  Index compacted() const { return log.compacted.empty() ? Index() : log.compacted.back().first; }
};

TEST_CASE_METHOD(BusyLeader, "the entries that are always kept in the log give way to the memory limit") {
  write(50);
  CHECK(node.status().last.value() - compacted().value() < 15);
}

/// Keeps no entries for members that are merely behind.
struct LeaderWithShortLog : BusyLeader {
  LeaderWithShortLog() : BusyLeader(short_log()) {}
  static Options short_log() {
    Options options = limited({}, 100'000);
    options.log_entries_kept = options.log_bytes_kept = 0;
    return options;
  }
};

TEST_CASE_METHOD(LeaderWithShortLog, "the entries that follow a snapshot wait on disk, and delay no write") {
  constexpr MemberId kLearner(2);
  raft::Membership membership = node.membership();
  membership.learners.push_back({kLearner, "n2", "n2:2380", "data-2"});
  node.change_membership(membership, seconds(1), [](const Result<Index>&) {});
  node.peer_connected(kLearner, "n2:2379", {"data-2"});
  const auto answer = [&](const raft::AppendReply& reply) {
    node.receive({kLearner, MemberId(1), node.status().term, reply});
  };
  wait(seconds(3));  // no snapshot is made for a silent member
  write(15);
  REQUIRE(snapshots.makes == 0);
  const Index snapshot = snapshots.index = node.status().last;
  snapshots.copy = "checkpoint";
  for (int i = 0; i < 7; ++i) {
    answer({});
    write(1);
  }
  REQUIRE(snapshots.makes == 1);

  for (int i = 0; i < 30; ++i) {
    answer({});
    write(1);
  }
  CHECK(compacted() > snapshot + 20);
  CHECK(log.kept_from <= snapshot);

  SECTION("until the follower has received them") {
    for (Index match = snapshot; match < compacted();) {
      transport.sent.clear();
      answer({true, match, {}, {}});
      settle();
      const Index before = match;
      for (const raft::Message& message : transport.sent) {
        const auto* const append = std::get_if<raft::AppendEntries>(&message.body);
        if (append != nullptr && append->previous_index == match) match = match + append->entries.size();
      }
      REQUIRE(match > before);
    }
    CHECK(snapshots.makes == 1);
    CHECK(snapshots.released == snapshot);
    answer({true, node.status().last, {}, {}});
  }
  SECTION("until the follower is given up") { wait(seconds(31)); }
  write(10);
  CHECK(log.kept_from > snapshot + 20);
}

}  // namespace
}  // namespace holdfast::node::memory_test
