#include "state/epochs.h"

#include "tests/catch.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {

namespace {

struct AtNewestLevel : ClusterOfOne {
  AtNewestLevel() { apply(RaiseFeatureLevel{kSupportedLevel}); }
};

}  // namespace

TEST_CASE("a revision is of the epoch in which it was made") {
  AtNewestLevel cluster;
  cluster.put("/a", "before there were epochs");
  cluster.apply(BeginEpoch{11});
  cluster.put("/a", "2");
  cluster.put("/a", "3");
  cluster.apply(BeginEpoch{22});
  cluster.put("/a", "4");
  const Epochs& epochs = cluster.machine.epochs();
  CHECK(epochs.at(Revision(2)) == 0);
  CHECK(epochs.at(Revision(3)) == 11);
  CHECK(epochs.at(Revision(4)) == 11);
  CHECK(epochs.at(Revision(5)) == 22);
}

TEST_CASE("two copies of the same data that go on apart differ from the first revision on") {
  AtNewestLevel original;
  AtNewestLevel copy;
  for (ClusterOfOne* cluster : {&original, &copy}) {
    cluster->apply(BeginEpoch{11});
    cluster->put("/a", "1");
  }
  original.put("/a", "2");  // its leader goes on
  copy.apply(BeginEpoch{22});
  copy.put("/a", "other");
  CHECK(original.machine.revision() == copy.machine.revision());
  CHECK(original.machine.epochs().at(Revision(2)) == copy.machine.epochs().at(Revision(2)));
  CHECK(original.machine.epochs().at(Revision(3)) != copy.machine.epochs().at(Revision(3)));
}

TEST_CASE("epochs in which nothing was made leave no trace, and the oldest of very many are forgotten") {
  Epochs epochs;
  epochs.begin(Revision(1), 1);
  for (std::uint64_t epoch = 2; epoch < 5000; ++epoch) epochs.begin(Revision(2), epoch);
  CHECK(epochs.all().size() == 2);
  CHECK(epochs.at(Revision(1)) == 1);
  CHECK(epochs.at(Revision(2)) == 4999);

  for (std::uint64_t number = 3; number <= Epochs::kMost + 2; ++number)
    epochs.begin(Revision(number), number);
  CHECK(epochs.all().size() == Epochs::kMost);
  CHECK(epochs.at(Revision(2)) == 0);
  CHECK(epochs.at(Revision(3)) == 3);
}

TEST_CASE("a lease's number says in which history it was granted") {
  AtNewestLevel lost;
  AtNewestLevel again;
  lost.apply(BeginEpoch{11});
  again.apply(BeginEpoch{22});
  const LeaseId lease = lost.grant();
  const LeaseId other = again.grant();
  CHECK(lost.machine.applied() == again.machine.applied());
  CHECK(lease != other);
  CHECK(code_of(again.put("/a", "1", {}, {lease, 1, 0})) == Errc::kLeaseNotFound);

  ClusterOfOne older;
  const LeaseId plain = older.grant();
  CHECK(plain == LeaseId(older.machine.applied().value()));
}

TEST_CASE("below its level a cluster has no epochs") {
  ClusterOfOne cluster;
  CHECK(code_of(cluster.apply(BeginEpoch{11})) == Errc::kNotEnabled);
  CHECK(cluster.machine.epochs().all().empty());
}

}  // namespace holdfast::state
