#include "tests/client/fake_interfaces.h"

#include <utility>

#include "net/capnp/compatibility.h"
#include "tests/client/fake_call.h"
#include "tests/client/fake_cluster.h"
#include "tests/client/fake_config.h"
#include "tests/client/fake_watch.h"

namespace holdfast::fake {

namespace {

class HandleServer final : public schema::Handle::Server {
 public:
  explicit HandleServer(kj::Promise<void> work) : work_(work.eagerlyEvaluate([](kj::Exception&&) {})) {}

 private:
  kj::Promise<void> work_;
};

class LeasesServer final : public net::CancellableServer<schema::Leases> {
 public:
  explicit LeasesServer(Service::Visit visit) : visit_(std::move(visit)) {}

  kj::Promise<void> grant(GrantContext context) override {
    return run(visit_, "leases.grant", context, [visit = visit_](GrantContext& c) -> kj::Promise<void> {
      auto ttl = c.getParams().getTtlMs();
      auto done = visit.world().once(c.getParams().getCall(),
                                     [&]() { return visit.world().grant(ttl, c.getParams().getLease()); });
      if (!done) {
        refuse(c, done.error());
        return kj::READY_NOW;
      }
      auto ok = c.getResults().initOutcome().initOk();
      ok.setLease(*done);
      ok.setTtlMs(ttl);
      ok.setFeatureLevel(visit.world().feature_level);
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> keepAlive(KeepAliveContext context) override {
    return run(visit_, "leases.keepAlive", context,
               [visit = visit_](KeepAliveContext& c) -> kj::Promise<void> {
                 auto leases = c.getParams().getLeases();
                 auto ok = c.getResults().initOutcome().initOk();
                 ok.setFeatureLevel(visit.world().feature_level);
                 auto ttls = ok.initTtlMs(leases.size());
                 auto instances = ok.initInstances(leases.size());
                 auto sequences = ok.initSequences(leases.size());
                 for (unsigned i = 0; i < leases.size(); ++i) {
                   auto found = visit.world().leases.find(leases[i]);
                   ttls.set(i, found == visit.world().leases.end() ? 0 : found->second);
                   instances.set(i, visit.world().instances_of(leases[i]));
                   sequences.set(i, visit.world().sequences[leases[i]]);
                 }
                 return kj::READY_NOW;
               });
  }
  kj::Promise<void> revoke(RevokeContext context) override {
    return run(visit_, "leases.revoke", context, [visit = visit_](RevokeContext& c) -> kj::Promise<void> {
      if (visit.world().end_lease(c.getParams().getLease())) {
        c.getResults().initOutcome().initOk();
      } else {
        refuse(c, Error{Errc::kLeaseNotFound, "no such lease", {}});
      }
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> show(ShowContext context) override {
    return run(visit_, "leases.show", context, [visit = visit_](ShowContext& c) -> kj::Promise<void> {
      auto found = visit.world().leases.find(c.getParams().getLease());
      if (found == visit.world().leases.end()) {
        refuse(c, Error{Errc::kLeaseNotFound, "no such lease", {}});
        return kj::READY_NOW;
      }
      auto ok = c.getResults().initOutcome().initOk();
      ok.setLease(found->first);
      ok.setTtlMs(found->second);
      ok.setRemainingMs(found->second / 2);
      std::string attached = "key:/a";
      for (const auto& [name, claims] : visit.world().locks) {
        if (!claims.empty() && claims.front().lease == found->first) attached = "lock:" + name;
      }
      ok.initAttached(1).set(0, attached);
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> list(ListContext context) override {
    return run(visit_, "leases.list", context, [visit = visit_](ListContext& c) -> kj::Promise<void> {
      const auto& leases = visit.world().leases;
      auto list = c.getResults().initOutcome().initOk().initLeases(static_cast<unsigned>(leases.size()));
      unsigned i = 0;
      for (const auto& [lease, ttl] : leases) {
        list[i].setLease(lease);
        list[i++].setTtlMs(ttl);
      }
      return kj::READY_NOW;
    });
  }

 private:
  const Service::Visit visit_;
};

class ConfigServer final : public net::CancellableServer<schema::Config> {
 public:
  explicit ConfigServer(Service::Visit visit) : visit_(std::move(visit)) {}

  kj::Promise<void> put(PutContext context) override {
    return run(visit_, "config.put", context, [visit = visit_](PutContext& c) -> kj::Promise<void> {
      auto put = c.getParams().getPut();
      auto done = visit.world().once(c.getParams().getCall(), [&]() -> Result<std::uint64_t> {
        if (put.getLease() != 0 && !visit.world().leases.contains(put.getLease())) {
          return fail(Errc::kLeaseNotFound, "no such lease");
        }
        return visit.world().put(text(put.getKey()), text(put.getValue()),
                                 put.getConditional() ? std::optional(put.getExpected()) : std::nullopt);
      });
      if (done) {
        c.getResults().initOutcome().initOk().setRevision(*done);
      } else {
        refuse(c, done.error());
      }
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> get(GetContext context) override {
    return run(visit_, "config.get", context, [visit = visit_](GetContext& c) -> kj::Promise<void> {
      const auto found = find(visit.world(), c.getParams().getGet());
      if (found) {
        write_found(*found, c.getResults().initOutcome().initOk());
      } else {
        refuse(c, found.error());
      }
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> transact(TransactContext context) override {
    return run(visit_, "config.transact", context, [visit = visit_](TransactContext& c) -> kj::Promise<void> {
      auto ok = c.getResults().initOutcome().initOk();
      auto done = visit.world().once(c.getParams().getCall(), [&]() {
        return fake::transact(visit.world(), c.getParams().getTransaction(), ok);
      });
      if (done) {
        ok.setRevision(*done);
      } else {
        refuse(c, done.error());
      }
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> changes(ChangesContext context) override {
    return run(visit_, "config.changes", context, [visit = visit_](ChangesContext& c) -> kj::Promise<void> {
      list_changes(visit.world(), c.getParams(), c.getResults().initOutcome().initOk());
      return kj::READY_NOW;
    });
  }
  /// A revision a second.
  kj::Promise<void> revisionAt(RevisionAtContext context) override {
    return run(visit_, "config.revisionAt", context, [](RevisionAtContext& c) -> kj::Promise<void> {
      c.getResults().initOutcome().initOk().setRevision(c.getParams().getTimeMs() / 1000);
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> delete_(DeleteContext context) override {
    return run(visit_, "config.delete", context, [visit = visit_](DeleteContext& c) -> kj::Promise<void> {
      auto range = c.getParams().getDelete().getRange();
      std::uint64_t count = 0;
      auto done = visit.world().once(c.getParams().getCall(), [&]() {
        return visit.world().remove(text(range.getBegin()), text(range.getEnd()), count);
      });
      if (done) {
        auto ok = c.getResults().initOutcome().initOk();
        ok.setRevision(*done);
        ok.setDeleted(count);
      } else {
        refuse(c, done.error());
      }
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> watch(WatchContext context) override {
    return run(visit_, "config.watch", context, [visit = visit_](WatchContext& c) -> kj::Promise<void> {
      auto params = c.getParams();
      auto& world = visit.world();
      std::uint64_t start = params.getStartRevision() == 0 ? world.revision + 1 : params.getStartRevision();
      if (start < world.compacted_below) {
        refuse(c, Error{Errc::kCompacted, "compacted", Revision(world.compacted_below)});
        return kj::READY_NOW;
      }
      auto ok = c.getResults().initOutcome().initOk();
      ok.setStartRevision(start);
      ok.setHandle(kj::heap<HandleServer>(feed_watcher(world, params, start)));
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> compact(CompactContext context) override {
    return run(visit_, "config.compact", context, [visit = visit_](CompactContext& c) -> kj::Promise<void> {
      auto first = c.getParams().getFirstRevision();
      auto done = visit.world().once(c.getParams().getCall(), [&]() -> Result<std::uint64_t> {
        auto& world = visit.world();
        return world.compacted_below =
                   std::max(world.compacted_below, first == 0 ? world.revision + 1 : first);
      });
      if (done) {
        c.getResults().initOutcome().initOk().setRevision(*done);
      } else {
        refuse(c, done.error());
      }
      return kj::READY_NOW;
    });
  }

 private:
  const Service::Visit visit_;
};

class RegistryServer final : public net::CancellableServer<schema::Registry> {
 public:
  explicit RegistryServer(Service::Visit visit) : visit_(std::move(visit)) {}

  kj::Promise<void> register_(RegisterContext context) override {
    return run(visit_, "registry.register", context,
               [visit = visit_](RegisterContext& c) -> kj::Promise<void> {
                 auto instance = c.getParams().getInstance();
                 if (!visit.world().leases.contains(instance.getLease())) {
                   refuse(c, Error{Errc::kLeaseNotFound, "no such lease", {}});
                   return kj::READY_NOW;
                 }
                 InstanceRow row{text(instance.getAddress()),
                                 {},
                                 instance.getLease(),
                                 instance.getHealth(),
                                 text(instance.getNote())};
                 for (auto tag : instance.getTags()) {
                   row.tags.push_back(text(tag));
                 }
                 visit.world().services[text(c.getParams().getService())][text(instance.getId())] = row;
                 visit.world().sequences[instance.getLease()] = c.getParams().getSequence();
                 ++visit.world().revision;
                 visit.world().tell();
                 c.getResults().initOutcome().initOk().setRevision(visit.world().revision);
                 return kj::READY_NOW;
               });
  }
  kj::Promise<void> deregister(DeregisterContext context) override {
    return run(visit_, "registry.deregister", context,
               [visit = visit_](DeregisterContext& c) -> kj::Promise<void> {
                 auto params = c.getParams();
                 auto& instances = visit.world().services[text(params.getService())];
                 auto found = instances.find(text(params.getId()));
                 if (found == instances.end()) {
                   refuse(c, Error{Errc::kInstanceNotFound, "no such instance", {}});
                   return kj::READY_NOW;
                 }
                 instances.erase(found);
                 visit.world().tell();
                 c.getResults().initOutcome().initOk();
                 return kj::READY_NOW;
               });
  }
  kj::Promise<void> mark(MarkContext context) override {
    return run(visit_, "registry.mark", context, [visit = visit_](MarkContext& c) -> kj::Promise<void> {
      auto params = c.getParams();
      auto& instances = visit.world().services[text(params.getService())];
      auto found = instances.find(text(params.getId()));
      if (found == instances.end()) {
        refuse(c, Error{Errc::kInstanceNotFound, "no such instance", {}});
        return kj::READY_NOW;
      }
      found->second.health = params.getHealth();
      found->second.note = text(params.getNote());
      visit.world().sequences[params.getLease()] = params.getSequence();
      visit.world().tell();
      c.getResults().initOutcome().initOk();
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> services(ServicesContext context) override {
    return run(
        visit_, "registry.services", context, [visit = visit_](ServicesContext& c) -> kj::Promise<void> {
          const auto& services = visit.world().services;
          auto list =
              c.getResults().initOutcome().initOk().initServices(static_cast<unsigned>(services.size()));
          unsigned i = 0;
          for (const auto& [name, instances] : services) {
            list[i].setName(name);
            list[i++].setInstances(instances.size());
          }
          return kj::READY_NOW;
        });
  }
  kj::Promise<void> resolve(ResolveContext context) override {
    return run(visit_, "registry.resolve", context, [visit = visit_](ResolveContext& c) -> kj::Promise<void> {
      const auto& instances = visit.world().services[text(c.getParams().getService())];
      auto list =
          c.getResults().initOutcome().initOk().initInstances(static_cast<unsigned>(instances.size()));
      unsigned i = 0;
      for (const auto& [id, row] : instances) {
        write(id, row, list[i++]);
      }
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> watch(WatchContext context) override {
    return run(visit_, "registry.watch", context, [visit = visit_](WatchContext& c) -> kj::Promise<void> {
      c.getResults().initOutcome().initOk().setHandle(kj::heap<HandleServer>(
          feed(visit.world(), c.getParams().getWatcher(), text(c.getParams().getService()), {})));
      return kj::READY_NOW;
    });
  }

 private:
  static void write(const std::string& id, const InstanceRow& row,
                    schema::Registry::Instance::Builder built) {
    built.setId(id);
    built.setAddress(row.address);
    built.setLease(row.lease);
    built.setWeight(1);
    built.setHealth(row.health);
    built.setNote(row.note);
    built.setZone(row.zone);
    auto tags = built.initTags(static_cast<unsigned>(row.tags.size()));
    for (unsigned i = 0; i < tags.size(); ++i) {
      tags.set(i, row.tags[i]);
    }
  }
  static kj::Promise<void> feed(World& world, schema::Registry::Watcher::Client watcher, std::string service,
                                std::set<std::string> known) {
    const auto& instances = world.services[service];
    std::vector<std::string> gone;
    for (const auto& id : known) {
      if (!instances.contains(id)) {
        gone.push_back(id);
      }
    }
    auto request = watcher.changesRequest();
    auto list = request.initChanges(static_cast<unsigned>(instances.size() + gone.size()));
    unsigned i = 0;
    known.clear();
    for (const auto& [id, row] : instances) {
      write(id, row, list[i++].initInstance());
      known.insert(id);
    }
    for (const auto& id : gone) {
      list[i].setRemoved(true);
      list[i++].initInstance().setId(id);
    }
    request.setComplete(true);
    return request.send().then([&world, watcher, service, known](auto&&) mutable {
      return world.changed().then(
          [&world, watcher, service, known]() mutable { return feed(world, watcher, service, known); });
    });
  }

  const Service::Visit visit_;
};

class LocksServer final : public net::CancellableServer<schema::Locks> {
 public:
  explicit LocksServer(Service::Visit visit) : visit_(std::move(visit)) {}

  kj::Promise<void> acquire(AcquireContext context) override {
    return run(visit_, "locks.acquire", context, [visit = visit_](AcquireContext& c) -> kj::Promise<void> {
      auto wish = c.getParams().getAcquire();
      auto& world = visit.world();
      if (!world.leases.contains(wish.getLease())) {
        refuse(c, Error{Errc::kLeaseNotFound, "no such lease", {}});
        return kj::READY_NOW;
      }
      auto& claims = world.locks[text(wish.getLock())];
      for (const std::uint64_t outer : wish.getInside()) {
        if (wish.getMode() != schema::Locks::Mode::SHARED || claims.empty() || claims.front().lease != outer)
          continue;
        auto nested = c.getResults().initOutcome().initOk();
        nested.setToken(claims.front().token);
        nested.setOuterLease(outer);
        return kj::READY_NOW;
      }
      auto claim = std::find_if(claims.begin(), claims.end(),
                                [&](const Claim& other) { return other.lease == wish.getLease(); });
      if (claim == claims.end()) {
        if (!claims.empty() && !wish.getQueue()) {
          refuse(c, Error{Errc::kLockHeld, "it is held", {}});
          return kj::READY_NOW;
        }
        claims.push_back(Claim{wish.getLease(), wish.getAttempt(), 0, text(wish.getOwner()), {}});
        claim = std::prev(claims.end());
        world.grant_first(claims);
      }
      if (claim->token != 0) {
        c.getResults().initOutcome().initOk().setToken(claim->token);
        return kj::READY_NOW;
      }
      auto waiting = kj::newPromiseAndFulfiller<std::uint64_t>();
      claim->calls.push_back(kj::mv(waiting.fulfiller));
      return waiting.promise.then([c](std::uint64_t token) mutable {
        if (token == 0) {
          refuse(c, Error{Errc::kLeaseNotFound, "the claim is gone", {}});
        } else {
          c.getResults().initOutcome().initOk().setToken(token);
        }
      });
    });
  }
  kj::Promise<void> cancel(CancelContext context) override {
    return run(visit_, "locks.cancel", context, [visit = visit_](CancelContext& c) -> kj::Promise<void> {
      visit.world().drop_claim(text(c.getParams().getLock()), c.getParams().getLease(), 0);
      c.getResults().initOutcome().initOk();
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> release(ReleaseContext context) override {
    return run(visit_, "locks.release", context, [visit = visit_](ReleaseContext& c) -> kj::Promise<void> {
      std::string name = text(c.getParams().getLock());
      std::uint64_t token = c.getParams().getToken();
      const auto& claims = visit.world().locks[name];
      bool holds = !claims.empty() && claims.front().token == token;
      if (!holds) {
        refuse(c, Error{Errc::kNotHolder, "another holds it, or nobody", {}});
        return kj::READY_NOW;
      }
      visit.world().drop_claim(name, 0, token);
      c.getResults().initOutcome().initOk();
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> downgrade(DowngradeContext context) override {
    return run(visit_, "locks.downgrade", context, [visit = visit_](DowngradeContext& c) {
      Claim& holder = visit.world().locks[text(c.getParams().getLock())].at(0);
      if (holder.token == c.getParams().getToken()) holder.token = ++visit.world().next_token;
      c.getResults().initOutcome().initOk().setToken(holder.token);
      return kj::Promise<void>(kj::READY_NOW);
    });
  }
  kj::Promise<void> show(ShowContext context) override {
    return run(visit_, "locks.show", context, [visit = visit_](ShowContext& c) -> kj::Promise<void> {
      const auto& claims = visit.world().locks[text(c.getParams().getLock())];
      auto lock = c.getResults().initOutcome().initOk().initLocks(1)[0];
      lock.setLock(c.getParams().getLock());
      auto holders = lock.initHolders(claims.empty() ? 0 : 1);
      auto queue = lock.initQueue(claims.empty() ? 0 : static_cast<unsigned>(claims.size() - 1));
      for (unsigned i = 0; i < claims.size(); ++i) {
        if (i == 0) {
          holders[0].setToken(claims[i].token);
          holders[0].setLease(claims[i].lease);
          holders[0].setOwner(claims[i].owner);
        } else {
          queue[i - 1].setPosition(i);
          queue[i - 1].setLease(claims[i].lease);
          queue[i - 1].setOwner(claims[i].owner);
        }
      }
      return kj::READY_NOW;
    });
  }

 private:
  const Service::Visit visit_;
};

class HoldfastServer final : public schema::Holdfast::Server {
 public:
  explicit HoldfastServer(Service::Visit visit) : visit_(std::move(visit)) {}

  kj::Promise<void> leases(LeasesContext context) override {
    context.getResults().setLeases(kj::heap<LeasesServer>(visit_));
    return kj::READY_NOW;
  }
  kj::Promise<void> config(ConfigContext context) override {
    context.getResults().setConfig(kj::heap<ConfigServer>(visit_));
    return kj::READY_NOW;
  }
  kj::Promise<void> registry(RegistryContext context) override {
    context.getResults().setRegistry(kj::heap<RegistryServer>(visit_));
    return kj::READY_NOW;
  }
  kj::Promise<void> locks(LocksContext context) override {
    context.getResults().setLocks(kj::heap<LocksServer>(visit_));
    return kj::READY_NOW;
  }
  kj::Promise<void> cluster(ClusterContext context) override {
    context.getResults().setCluster(make_cluster(visit_));
    return kj::READY_NOW;
  }
  kj::Promise<void> auth(AuthContext context) override {
    context.getResults().setAuth(make_auth(visit_));
    return kj::READY_NOW;
  }

 private:
  const Service::Visit visit_;
};

}  // namespace

schema::Holdfast::Client make_interfaces(Service::Visit visit) {
  return kj::heap<HoldfastServer>(std::move(visit));
}

}  // namespace holdfast::fake
