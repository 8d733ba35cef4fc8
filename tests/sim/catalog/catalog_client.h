#pragma once

#include <functional>
#include <string>

#include "tests/sim/actors.h"

namespace holdfast::sim {

/// The base of the catalog's clients, which send one command after another.
class CatalogClient : public Actor {
 public:
  void start() override;
  void finish() override { finishing_ = true; }
  bool idle() const override { return !busy_; }
  void abandon() override { stamps_.abandon(); }

 protected:
  using OnReply = std::function<void(const state::Reply&)>;

  CatalogClient(Surroundings surroundings, Random& random);

  /// Must call run() once.
  virtual void act() = 0;
  /// Sends the command, calls `done`, and schedules the next act().
  void run(state::Operation operation, OnReply done = {});

  const Surroundings& world() const { return world_; }
  /// The committed state. It can change before a command that is based on it is applied.
  const state::Machine& machine() const { return world_.oracle.machine(); }
  Random& random() { return random_; }
  Caller& caller() { return caller_; }
  /// A lease that the client keeps alive. Zero while it has none.
  LeaseId own_lease() const { return stamps_.id(); }

 private:
  void next();

  Surroundings world_;
  Random random_;
  Caller caller_;
  Session stamps_;
  bool busy_ = false;
  bool finishing_ = false;
};

}  // namespace holdfast::sim
