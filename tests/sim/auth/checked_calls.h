#pragma once

#include <functional>
#include <memory>
#include <string>

#include "rpc/methods.h"
#include "tests/sim/auth/rights.h"
#include "tests/sim/caller.h"

namespace holdfast::sim {

/// A request, who makes it, and what it takes to be allowed.
struct UserRequest {
  rpc::Request request;
  Needs needs;
  std::shared_ptr<const rpc::Caller> connection;  ///< owners: the client and its calls
  std::string token = {};
  state::Stamp stamp = {};
};

/// The calls of clients who say who they are. They take the whole way through rpc/, also from member to
/// member, and each answer is held against the rights that were in force while it was made.
class CheckedCalls {
 public:
  using Heard = std::function<void(const Result<rpc::Answer>&)>;

  CheckedCalls(Surroundings surroundings, Random random) : world_(surroundings), random_(random) {}

  /// Asks some member, once. `heard` may never run. A watch that opens is followed for a while.
  void ask(UserRequest asked, Heard heard = {});
  /// The requests reach one member at the same moment.
  void ask_together(const std::vector<UserRequest>& all);
  bool idle() const { return open_.use_count() == 1; }

 private:
  struct Begun;

  Member& choose(bool wants_leader);
  void begin(Member& member, const std::shared_ptr<Begun>& call);
  void judge(const Begun& call, const Result<rpc::Answer>& answer);
  void judge_login(const Begun& call, const rpc::LogIn& login, const Result<rpc::Answer>& answer);

  Surroundings world_;
  Random random_;
  std::shared_ptr<char> open_ = std::make_shared<char>();  // owners: this and the calls under way
};

}  // namespace holdfast::sim
