#include "client/cpp/calls/membership_requests.h"

#include <kj/timer.h>

#include <algorithm>
#include <utility>

#include "base/member_name.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"
#include "net/kj_time.h"
#include "schema/api.capnp.h"

namespace holdfast::sdk {

using client::MemberChange;
using session::Repeat;

namespace {

using Changed = Result<MemberChange>;
using Cluster = schema::Cluster;

/// Between two questions whether a learner has caught up.
constexpr milliseconds kAskAgain{100};

std::string part_name(Cluster::Part part) {
  switch (part) {
    case Cluster::Part::VOTER:
      return "voter";
    case Cluster::Part::LEARNER:
      return "learner";
    case Cluster::Part::JOINING:
      return "joining";
    case Cluster::Part::LEAVING:
      return "leaving";
  }
  return "unknown";
}

client::Membership read_members(Cluster::MemberList::Reader list) {
  client::Membership membership{
      list.getClusterId(),  string_of(list.getLeader()), list.getChanging(), list.getLastIndex(), {},
      list.getDesiredSize()};
  for (auto member : list.getMembers()) {
    membership.members.push_back({member.getId(), string_of(member.getName()),
                                  string_of(member.getPeerAddress()), string_of(member.getEndpoint()),
                                  part_name(member.getPart()), member.getMatchIndex(),
                                  member.getDataId().size() > 0, member.getIsToVote()});
  }
  return membership;
}

const client::Participant* find(const client::Membership& membership, const std::string& name) {
  const auto found = std::find_if(membership.members.begin(), membership.members.end(),
                                  [&](const client::Participant& member) { return member.name == name; });
  return found == membership.members.end() ? nullptr : &*found;
}

/// An answer that was not heard leaves out the id. That of a member that has gone follows from its name.
kj::Promise<Changed> with_id(Engine& engine, Changed changed) {
  if (!changed || changed->id != 0) return changed;
  return members(engine).then([changed = std::move(changed)](Result<client::Membership> known) mutable {
    if (!known) return std::move(changed);
    const client::Participant* const member = find(*known, changed->name);
    changed->id = member ? member->id : member_id(ClusterId(known->cluster_id), changed->name).value();
    return std::move(changed);
  });
}

/// One change. `make(attempt)` gives the request; `done_if` is what a repeated attempt is answered with if an
/// earlier one did it.
template <typename Make>
kj::Promise<Changed> change(Engine& engine, std::string what, std::string about, Instant deadline,
                            Errc done_if, MemberChange after, Make make) {
  return engine.caller()
      .call<MemberChange>(
          for_any_release({what + " \"" + about + "\"", Repeat::kHarmless, deadline}),
          [about, done_if, after = std::move(after), make = std::move(make)](const Attempt& attempt) {
            auto request = make(attempt.link.cluster());
            attempt.fill(request.initCall());
            const auto read = [about](Cluster::Changed::Reader changed) {
              return MemberChange{changed.getId(), about, part_name(changed.getPart())};
            };
            return ask_for_outcome<MemberChange>(kj::mv(request), read)
                .then([repeated = attempt.repeated, done_if, after](Changed changed) -> Changed {
                  if (!changed && repeated && changed.error().code == done_if) return after;
                  return changed;
                });
          })
      .then([&engine](Changed changed) { return with_id(engine, std::move(changed)); });
}

kj::Promise<Changed> add_learner(Engine& engine, const std::string& name, const std::string& peer,
                                 Instant deadline, bool is_to_vote = false) {
  return change(engine, "add member", name, deadline, Errc::kMemberExists, {0, name, "learner"},
                [name, peer, is_to_vote](Cluster::Client cluster) {
                  auto request = cluster.addMemberRequest();
                  request.setName(as_text(name));
                  request.setPeerAddress(as_text(peer));
                  request.setVoter(is_to_vote);
                  return request;
                });
}

kj::Promise<Changed> promote(Engine& engine, const std::string& name, Instant deadline) {
  return change(engine, "promote member", name, deadline, Errc::kInvalidArgument, {0, name, "voter"},
                [name](Cluster::Client cluster) {
                  auto request = cluster.promoteRequest();
                  request.setName(as_text(name));
                  return request;
                });
}

kj::Promise<Changed> let_take_over(Engine& engine, const std::string& name, const std::string& replacement,
                                   Instant deadline) {
  return change(engine, "replace member \"" + name + "\" with", replacement, deadline, Errc::kMemberNotFound,
                {0, replacement, "voter"}, [name, replacement](Cluster::Client cluster) {
                  auto request = cluster.replaceRequest();
                  request.setName(as_text(name));
                  request.setNewName(as_text(replacement));
                  return request;
                });
}

/// Repeats `ask` while it fails with `pending`. At the deadline, that error is the result.
kj::Promise<Changed> repeat_while(Errc pending, Engine& engine, Instant deadline,
                                  std::function<kj::Promise<Changed>()> ask) {
  return ask().then([pending, &engine, deadline, ask](Changed changed) -> kj::Promise<Changed> {
    if (changed || changed.error().code != pending || now() + 2 * kAskAgain >= deadline) return changed;
    return engine.loop().timer().afterDelay(net::to_kj(kAskAgain)).then([pending, &engine, deadline, ask] {
      return repeat_while(pending, engine, deadline, ask);
    });
  });
}

}  // namespace

kj::Promise<Result<client::Membership>> members(Engine& engine) {
  return engine.caller().call<client::Membership>(
      for_any_release({"list the members", Repeat::kRead, engine.call_deadline()}),
      [](const Attempt& attempt) {
        auto request = attempt.link.cluster().membersRequest();
        attempt.fill(request.initCall());
        return ask_for_outcome<client::Membership>(kj::mv(request), read_members);
      });
}

kj::Promise<Changed> add_member(Engine& engine, std::string name, std::string peer,
                                client::AddMemberOptions options) {
  const Instant deadline = engine.call_deadline();
  auto added = add_learner(engine, name, peer, deadline, !options.learner);
  if (options.learner) return added;
  return added.then([&engine, name, deadline](Changed learner) -> kj::Promise<Changed> {
    if (!learner) return learner;
    return repeat_while(Errc::kNotCaughtUp, engine, deadline,
                        [&engine, name, deadline] { return promote(engine, name, deadline); })
        .then([learner](Changed promoted) -> Changed {
          // It was added, and that is what the answer tells.
          if (!promoted && promoted.error().code == Errc::kNotCaughtUp) return learner;
          return promoted;
        });
  });
}

kj::Promise<Changed> promote_member(Engine& engine, std::string name) {
  const Instant deadline = engine.call_deadline();
  return repeat_while(Errc::kNotCaughtUp, engine, deadline,
                      [&engine, name, deadline] { return promote(engine, name, deadline); });
}

kj::Promise<Changed> resize(Engine& engine, std::uint32_t size) {
  const Instant deadline = engine.call_deadline();
  const auto attempt_resize = [size](const Attempt& attempt) {
    auto request = attempt.link.cluster().resizeRequest();
    attempt.fill(request.initCall());
    request.setSize(size);
    return ask_for_outcome<MemberChange>(kj::mv(request),
                                         [](Cluster::Changed::Reader) { return MemberChange(); });
  };
  return repeat_while(Errc::kChangeInProgress, engine, deadline, [&engine, deadline, attempt_resize] {
    return engine.caller().call<MemberChange>(
        for_any_release({"resize the cluster", Repeat::kHarmless, deadline}), attempt_resize);
  });
}

kj::Promise<Changed> remove_member(Engine& engine, std::string name) {
  return change(engine, "remove member", name, engine.call_deadline(), Errc::kMemberNotFound, {0, name, ""},
                [name](Cluster::Client cluster) {
                  auto request = cluster.removeRequest();
                  request.setName(as_text(name));
                  return request;
                });
}

kj::Promise<Changed> replace_member(Engine& engine, std::string name, std::string replacement,
                                    std::string peer) {
  const Instant deadline = engine.call_deadline();
  return members(engine).then([&engine, name, replacement, peer,
                               deadline](Result<client::Membership> known) -> kj::Promise<Changed> {
    if (!known) return Changed(fail(known.error()));
    if (find(*known, name) == nullptr) {
      return Changed(fail(Errc::kMemberNotFound, "replace a member: there is no member \"" + name + "\""));
    }
    const client::Participant* waiting = find(*known, replacement);
    const bool goes_on = waiting && waiting->part == "learner" && waiting->peer_address == peer;
    auto learner = goes_on ? kj::Promise<Changed>(Changed(MemberChange{waiting->id, replacement, "learner"}))
                           : add_learner(engine, replacement, peer, deadline);
    return learner.then([&engine, name, replacement, deadline](Changed added) -> kj::Promise<Changed> {
      if (!added) return added;
      return repeat_while(Errc::kNotCaughtUp, engine, deadline, [&engine, name, replacement, deadline] {
        return let_take_over(engine, name, replacement, deadline);
      });
    });
  });
}

kj::Promise<Result<client::LeadershipTransfer>> transfer_leadership(Engine& engine, std::string name) {
  return engine.caller().call<client::LeadershipTransfer>(
      {"transfer leadership to \"" + name + "\"", Repeat::kHarmless, engine.call_deadline()},
      [name](const Attempt& attempt) {
        auto request = attempt.link.cluster().transferLeadershipRequest();
        attempt.fill(request.initCall());
        request.setName(as_text(name));
        return ask_for_outcome<client::LeadershipTransfer>(
            kj::mv(request), [](Cluster::Transferred::Reader done) {
              return client::LeadershipTransfer{string_of(done.getLeader()), done.getTerm()};
            });
      });
}

}  // namespace holdfast::sdk
