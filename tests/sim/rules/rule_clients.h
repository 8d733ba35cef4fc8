#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/actors.h"

namespace holdfast::sim {

/// An operator who sets, replaces and removes nested rules.
class RuleOperator final : public Actor {
 public:
  RuleOperator(Surroundings surroundings, Random random);
  void start() override;
  void finish() override { finishing_ = true; }
  bool idle() const override { return open_calls_ == 0; }

 private:
  state::Operation draw_operation();

  Surroundings world_;
  Random random_;
  Caller caller_;
  int open_calls_ = 0;
  bool finishing_ = false;
};

/// Writes the keys of the RuleOperator in every way, whether or not a rule allows the write.
class RuleWriter final : public Actor {
 public:
  RuleWriter(Surroundings surroundings, Random random);
  void start() override;
  void finish() override { finishing_ = true; }
  bool idle() const override { return open_calls_ == 0; }
  void abandon() override;

 private:
  /// A command, and what the RuleChecker needs to know about the command.
  struct Write {
    state::Operation operation;
    std::vector<std::string> values = {};
    std::vector<std::string> deleted_keys = {};
    std::vector<std::pair<std::string, LeaseId>> attachments = {};
    bool is_release = false;
  };

  void next();
  void create_session();
  Write draw_write();
  Write draw_release(const std::string& key);
  state::Transaction draw_transaction(Write& write, bool may_nest);
  state::KeyEdit draw_edit(Write& write);
  Blob draw_value(Write& write);
  config::KeyRange draw_deletion(Write& write);
  LeaseId draw_lease(Write& write, const std::string& key);
  void send(Write write, std::function<void(const state::Reply&)> done = {});
  void propose(const Write& write, const Attempt& attempt, Callback<void(state::Reply)> answered);
  void check_rejection(const Write& write, const state::Stamp& stamp);

  Surroundings world_;
  Random random_;
  Caller caller_;
  Session stamps_;
  KeptLease consul_session_;
  int open_calls_ = 0;
  bool finishing_ = false;
};

}  // namespace holdfast::sim
