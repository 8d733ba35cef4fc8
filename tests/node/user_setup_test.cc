#include "node/migration/user_setup.h"

#include "tests/catch.h"
#include "tests/node/one_node.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

/// The initial users. After a crash or a change of leader, the next leader has some prefix of the log, so the
/// tests start a leader with every prefix.
namespace holdfast::node {
namespace {

using Action = auth::Change::Action;
using Log = std::vector<raft::Entry>;
using Commands = std::vector<state::Operation>;

const InitialUsers kFromFiles{"root's file", "resize", "resize's file"};
const InitialUsers kRestoringPasswords{"root's file", "resize", "resize's file", true};

auth::Change with_password(Action action, const std::string& name, const std::string& hash) {
  return {.action = action, .name = name, .password_hash = hash};
}

Commands secured_by(const std::string& administrator) {
  return {with_password(Action::kAddUser, administrator, "old"),
          auth::Change{Action::kGrantRoles, administrator, {"root"}}, auth::Change{Action::kEnable}};
}

/// The state that a cluster starts from. Empty for a new cluster.
struct Origin {
  Origin() = default;
  Origin(std::uint16_t level, const Commands& commands, bool is_backup) {
    state::ClusterOfOne original;
    original.apply(state::RaiseFeatureLevel{level});
    for (const state::Operation& command : commands) REQUIRE(original.apply(command).reply);
    take_checkpoint(original.machine, disk, 100, [] {});
    if (is_backup)
      disk.write({{state::kMetaTable, false, {std::string("backup_made"), std::int64_t{1'700'000'000}}}});
  }
  state::CheckpointDisk disk;
};

Origin backup_with(const Commands& commands) { return {state::kSupportedLevel, commands, true}; }

/// A member that has started with `entries`, and has run until it is idle.
struct SetupLeader : OneNode {
  SetupLeader(Origin& origin, Log entries, const std::optional<InitialUsers>& users, bool holds_level = false)
      : inherited(std::move(entries)) {
    auto machine = std::make_unique<state::Machine>();
    origin.disk.load_into(*machine);
    raft::Restored restored = alone();
    restored.base_index = restored.applied = machine->applied();
    if (restored.base_index) restored.base_term = Term(1);
    restored.hard_state.term = inherited.empty() ? restored.base_term : inherited.back().term;
    restored.entries = inherited;
    Options with_users = options();
    with_users.initial_users = users;
    with_users.hold_feature_level = holds_level;
    node = std::make_unique<Node>(with_users, ports(), std::move(restored), std::move(machine));
    node->start();
    for (int turn = 0; turn < 400; ++turn) {
      act_as_client();
      loop.turn();
      log.sync();
      loop.pass(milliseconds(10));
      node->on_alarm();
    }
    settle();
  }

  bool awaits_users() const {
    return std::ranges::count(node->conditions(), kAwaitsUsers, &Condition::name) != 0;
  }

  /// Records the users at the first read that the member allows.
  void act_as_client() {
    if (first_served) return;
    if (awaits_users()) {
      std::optional<state::Reply> reply;
      node->propose(config::Put{"/early", Blob("v"), {}, {}}, {}, std::chrono::seconds(1),
                    [&reply](state::Reply result) { reply = std::move(result); });
      REQUIRE((reply && !*reply));
    }
    node->linearizable_read(std::chrono::seconds(1), [this](const Result<void>& ready) {
      if (ready && !first_served) first_served = summary();
    });
  }

  void apply(state::Operation operation) {
    bool is_applied = false;
    node->propose(std::move(operation), {}, std::chrono::seconds(1),
                  [&is_applied](const state::Reply& reply) { is_applied = reply.has_value(); });
    settle();
    REQUIRE(is_applied);
  }

  /// The mode, and each user's password. An asterisk marks an administrator.
  std::string summary() const {
    const auth::AuthTable& table = node->machine().auth();
    std::string text = table.mode() == auth::Mode::kOn ? "on" : "off";
    for (const auto& [name, id] : table.users_by_name()) {
      const auth::User& user = *table.find(id);
      text += ", " + name + (table.administers_cluster(user) ? "*=" : "=") + user.password_hash;
    }
    return text;
  }

  Log entries(std::size_t count = SIZE_MAX) const {
    Log all = inherited;
    all.insert(all.end(), log.written.begin(), log.written.end());
    all.resize(std::min(count, all.size()));
    return all;
  }

  const Log inherited;
  std::optional<std::string> first_served;
  std::unique_ptr<Node> node;
};

/// Interrupts the first leader after each entry, and then the second leader after each entry.
void check_every_interruption(Origin origin, const InitialUsers& users, const std::string& expected) {
  const SetupLeader first(origin, {}, users);
  REQUIRE(first.first_served == expected);
  for (std::size_t kept = 1; kept <= first.entries().size(); ++kept) {
    const SetupLeader second(origin, first.entries(kept), users);
    for (std::size_t also = kept + 1; also <= second.entries().size(); ++also) {
      CAPTURE(kept, also);
      const SetupLeader third(origin, second.entries(also), users);
      REQUIRE(second.first_served == expected);
      REQUIRE(third.first_served == expected);
      REQUIRE(third.summary() == expected);
      REQUIRE(third.node->machine().feature_level() == state::kSupportedLevel);
    }
  }
}

const std::string kInitial = "on, resize*=resize's file, root*=root's file";

}  // namespace

TEST_CASE("a new cluster has its users before it serves clients, wherever its leaders are interrupted") {
  check_every_interruption({}, kFromFiles, kInitial);
  check_every_interruption({}, {"root's file"}, "on, root*=root's file");
}

TEST_CASE("a restored backup without users gets the initial users") {
  check_every_interruption(backup_with({}), GENERATE(kFromFiles, kRestoringPasswords), kInitial);
}

TEST_CASE("a backup of an older release gets the initial users, wherever its migration is interrupted") {
  check_every_interruption({state::level::kHealth, {}, true}, kFromFiles, kInitial);
}

TEST_CASE("a restored backup with users keeps its users, its passwords and its mode") {
  Commands commands = secured_by("root");
  check_every_interruption(backup_with(commands), kFromFiles, "on, root*=old");
  commands.emplace_back(auth::Change{Action::kDisable});
  check_every_interruption(backup_with(commands), kFromFiles, "off, root*=old");
  check_every_interruption(backup_with({with_password(Action::kAddUser, "root", "")}), kFromFiles,
                           "off, root=");
}

TEST_CASE("a restore sets the passwords before it serves clients, and creates missing users") {
  Commands commands = secured_by("root");
  commands.emplace_back(with_password(Action::kAddUser, "resize", "old"));
  check_every_interruption(backup_with(commands), kRestoringPasswords, kInitial);
  check_every_interruption(backup_with(secured_by("ana")), kRestoringPasswords,
                           "on, ana*=old, resize*=resize's file, root*=root's file");
  commands.emplace_back(auth::Change{Action::kDisable});
  check_every_interruption(backup_with(commands), kRestoringPasswords,
                           "off, resize*=resize's file, root*=root's file");
}

TEST_CASE("a later leader undoes nothing that an administrator has changed") {
  Origin origin = GENERATE(false, true) ? backup_with(secured_by("root")) : Origin();
  SetupLeader first(origin, {}, kRestoringPasswords);
  first.apply(with_password(Action::kSetPassword, "root", "changed"));
  first.apply(auth::Change{Action::kRemoveUser, "resize"});
  first.apply(auth::Change{Action::kDisable});
  CHECK(SetupLeader(origin, first.entries(), kRestoringPasswords).first_served == "off, root*=changed");
}

TEST_CASE("an existing cluster of any release gets no users, even if it was never written to") {
  Origin origin(GENERATE(as<std::uint16_t>(), 4, 5, 9, 10, 11, state::kSupportedLevel), {}, false);
  const SetupLeader upgraded(origin, {}, kRestoringPasswords);
  CHECK(upgraded.first_served == "off");
  CHECK(upgraded.summary() == "off");
  CHECK(upgraded.node->machine().feature_level() == state::kSupportedLevel);
}

TEST_CASE("an existing cluster without a checkpoint is not taken for a new cluster") {
  Origin origin;
  const SetupLeader before(origin, {}, std::nullopt);
  CHECK(SetupLeader(origin, before.entries(), kFromFiles).first_served == "off");
}

TEST_CASE("a new cluster whose feature level is held gets its users") {
  Origin origin;
  CHECK(SetupLeader(origin, {}, kFromFiles, /*holds_level=*/true).first_served == kInitial);
}

}  // namespace holdfast::node
