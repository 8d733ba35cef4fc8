#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/logging.h"
#include "node/lifetime.h"
#include "node/membership/membership_manager.h"
#include "server/start/planner.h"
#include "tests/sim/membership/volume.h"

namespace holdfast::sim::automatic {

struct Site;

/// The pod of one ordinal. Its process runs the server's Planner, and then follows
/// server/membership_runner.cc:
///
///     down --empty volume--> waiting --Join or Bootstrap--> running --must_leave()--> waiting
///       `-------------------volume of a member----------------^
///
/// A process that exits is restarted for as long as the pod exists.
class Pod {
 public:
  Pod(Site& site, std::size_t ordinal) : site_(site), ordinal_(ordinal) {}

  std::size_t ordinal() const { return ordinal_; }
  std::string name() const;
  bool exists() const { return exists_; }
  bool is_up() const { return process_.has_value(); }
  /// Returns: null if the volume is empty.
  Volume* volume() const { return volume_; }
  /// Returns: null unless the process runs a node.
  Member* member() const { return manager_ && volume_->member->up() ? volume_->member.get() : nullptr; }
  /// The number in its responses. A waiting process reads its file only once per round of inquiries.
  std::size_t reported_count() const { return waiting_ ? waiting_->member_count : member_count; }
  std::string describe() const;

  void create(std::size_t count);
  /// Deletes the pod, and retains its volume.
  void destroy();
  /// Does nothing if the process is up, or if the pod does not exist.
  void start();
  void crash(Duration downtime);
  /// Stops the process as SIGTERM does.
  void terminate();
  void pause();
  void resume();
  /// Kills the process and replaces its volume. Null attaches an empty volume.
  void attach(Volume* volume, Duration downtime);
  /// Like attach(), but the process has already learned that the volume's own cluster has removed it.
  void attach_removed(Volume& volume);

  /// Runs `task` in the process, after any pause. Drops the task if the process exits first.
  void run(Callback<void()> task);
  void receive_inquiry(const node::MemberReport& inquiry, Callback<void(node::MemberReport)> respond);

  std::size_t member_count = 0;  ///< the number in its file
  /// Called when the process has decided to join or to bootstrap, shortly before it writes its identity.
  std::function<void(Pod&)> on_admission;

 private:
  void after(Duration delay, Callback<void()> task);
  void ask(std::size_t count, const node::MemberReport& self, Callback<void(node::MemberReports)> done);
  void plan_start(std::optional<node::MemberReport> departed);
  void perform_next();
  void perform(const server::action::Inspect& inspect);
  void perform(const server::action::ReadBackups& read);
  void perform(const server::action::AskPeers& inquiry);
  void perform(const server::action::Wait& wait);
  void perform(const server::action::SetAside& set_aside);
  void perform(const server::action::Resume& resume);
  void perform(const server::action::Create& create);
  /// The pod's options lead to no other action.
  void perform(const server::action::Action& other);
  void start_node();
  void tick();
  void node_stopped();

  Site& site_;
  const std::size_t ordinal_;
  bool exists_ = false;
  Volume* volume_ = nullptr;

  // The state of the current process.
  std::optional<node::Lifetime> process_;
  bool is_paused_ = false;
  bool is_terminating_ = false;
  std::vector<Callback<void()>> delayed_;        // by a pause
  std::optional<node::MemberReport> waiting_;    // its report while it waits for admission
  std::string reason_;                           // why it waits
  std::optional<node::MemberReport> departure_;  // its report when must_leave() became true
  server::StartFacts facts_;
  std::optional<server::Planner> planner_;
  bool is_new_round_ = false;  // it has sent no inquiry since its last wait
  NullLogSink logging_;
  std::unique_ptr<node::MembershipManager> manager_;
};

}  // namespace holdfast::sim::automatic
