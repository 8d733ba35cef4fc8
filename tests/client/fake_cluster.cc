#include "tests/client/fake_cluster.h"

#include <utility>

#include "net/capnp/compatibility.h"
#include "tests/client/fake_backup.h"
#include "tests/client/fake_call.h"

namespace holdfast::fake {

namespace {

class ClusterServer final : public net::CancellableServer<schema::Cluster> {
 public:
  explicit ClusterServer(Service::Visit visit) : visit_(std::move(visit)) {}

  kj::Promise<void> self(SelfContext context) override {
    return visit_.run(
        "cluster.self",
        [this, context]() mutable -> kj::Promise<void> {
          write(visit_.connection->member, context.getResults().initMember());
          return kj::READY_NOW;
        },
        [](Errc) {});
  }
  kj::Promise<void> status(StatusContext context) override {
    return visit_.run(
        "cluster.status",
        [this, context]() mutable -> kj::Promise<void> {
          auto status = context.getResults().initStatus();
          status.setClusterId(visit_.world().cluster);
          status.setLeader(visit_.service.member_name(visit_.service.leader()));
          auto count = static_cast<unsigned>(visit_.service.endpoints().size());
          auto listed = status.initMembers(count);
          for (unsigned i = 0; i < count; ++i) {
            write(static_cast<int>(i), listed[i]);
          }
          return kj::READY_NOW;
        },
        [](Errc) {});
  }
  kj::Promise<void> endpoints(EndpointsContext context) override {
    return visit_.run(
        "cluster.endpoints", [visit = visit_, context]() mutable { return tell_endpoints(visit, context); },
        [](Errc) {});
  }
  kj::Promise<void> backup(BackupContext context) override {
    return run(visit_, "cluster.backup", context, [visit = visit_](BackupContext& c) -> kj::Promise<void> {
      FileDigest digest;
      digest.add(visit.world().backup);
      auto ok = c.getResults().initOutcome().initOk();
      ok.setSize(FileServer::whole(visit.world()).size());
      ok.setRevision(visit.world().revision);
      ok.setDigest(digest.text());
      ok.setMade(1'700'000'000);
      ok.setFile(kj::heap<FileServer>(visit));
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> revision(RevisionContext context) override {
    return acknowledge(visit_, "cluster.revision", context);
  }
  kj::Promise<void> members(MembersContext context) override {
    return acknowledge(visit_, "cluster.members", context);
  }
  kj::Promise<void> remove(RemoveContext context) override {
    return acknowledge(visit_, "cluster.remove", context);
  }
  kj::Promise<void> resize(ResizeContext context) override {
    return acknowledge(visit_, "cluster.resize", context);
  }
  kj::Promise<void> whoAmI(WhoAmIContext context) override {
    context.getResults().setAddress(visit_.service.connection_remote(*visit_.connection));
    return kj::READY_NOW;
  }

 private:
  static kj::Promise<void> tell_endpoints(const Service::Visit& visit, EndpointsContext context) {
    std::vector<std::string> known;
    for (auto endpoint : context.getParams().getKnown()) {
      known.push_back(text(endpoint));
    }
    const std::vector<std::string> now = visit.service.named_endpoints();
    if (now == known) {
      return visit.world().changed().then([visit, context]() { return tell_endpoints(visit, context); });
    }
    auto told = context.getResults().initEndpoints(static_cast<unsigned>(now.size()));
    for (unsigned i = 0; i < told.size(); ++i) {
      told.set(i, now[i]);
    }
    return kj::READY_NOW;
  }
  void write(int member, schema::Cluster::MemberStatus::Builder built) {
    bool leads = member == visit_.service.leader();
    built.setId(static_cast<std::uint64_t>(member) + 1);
    built.setName(visit_.service.member_name(member));
    built.setEndpoint(visit_.service.endpoints()[static_cast<std::size_t>(member)]);
    built.setRole(leads ? schema::Cluster::Role::LEADER : schema::Cluster::Role::FOLLOWER);
    if (!visit_.service.is_partitioned(member)) {
      built.setLeader(visit_.service.member_name(visit_.service.leader()));
      built.setLeaderEndpoint(visit_.service.endpoints()[static_cast<std::size_t>(visit_.service.leader())]);
    }
    built.setFeatureLevel(visit_.world().feature_level);
    built.setMaxFeatureLevel(visit_.world().max_feature_level);
    built.initStorage().setHistory(4096);
    built.initHistoryLimits().setAgeMs(60'000);
    built.setHistoryFirstRevision(visit_.world().compacted_below);
    built.setHealthy(!visit_.service.frozen(member));
    built.setClusterId(visit_.world().cluster);
    built.setMaxMessageBytes(visit_.world().max_message_bytes);
  }

  const Service::Visit visit_;
};

/// Accepts every password.
class AuthServer final : public net::CancellableServer<schema::Auth> {
 public:
  explicit AuthServer(Service::Visit visit) : visit_(std::move(visit)) {}

  kj::Promise<void> logIn(LogInContext context) override {
    return run(visit_, "auth.logIn", context, [](LogInContext& c) -> kj::Promise<void> {
      c.getResults().initOutcome().initOk().setToken("token");
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> logOut(LogOutContext context) override {
    return acknowledge(visit_, "auth.logOut", context);
  }

 private:
  const Service::Visit visit_;
};

}  // namespace

schema::Cluster::Client make_cluster(Service::Visit visit) {
  return kj::heap<ClusterServer>(std::move(visit));
}

schema::Auth::Client make_auth(Service::Visit visit) { return kj::heap<AuthServer>(std::move(visit)); }

}  // namespace holdfast::fake
