#include "storage/runner.h"

#include <utility>

#include "storage/log/log_store.h"
#include "tests/catch.h"
#include "tests/storage/by_hand.h"
#include "tests/storage/fake_loop.h"
#include "tests/storage/fault_vfs.h"
#include "tests/storage/log_entries.h"

using namespace holdfast;
using namespace holdfast::storage;

namespace {

struct ServiceContext {
  FaultyDisk disk{1};
  FaultVfs vfs{disk};
  FakeLoop loop;
  ByHand* hand = nullptr;
  std::unique_ptr<SqliteLogStore> log;

  ServiceContext() {
    LogStoreOptions options;
    options.location = {"log.db", vfs.name()};
    options.post = loop.poster();
    options.fatal = loop.fatal_handler();
    options.runner = [this] { return std::make_unique<ByHand>(hand); };
    log = *SqliteLogStore::open(std::move(options));
    log->start();
  }
};

TEST_CASE("a store does nothing until its runner takes a turn, and then all that waits in one commit") {
  ServiceContext services;
  int durable = 0;
  services.log->write({}, entries(1, 1, 1), [&] { ++durable; });
  services.log->write({}, entries(2, 3, 1), [&] { ++durable; });
  services.loop.run_ready();
  CHECK(services.hand->woken);
  CHECK(durable == 0);
  CHECK(services.log->commits() == 0);
  CHECK(services.hand->turn() == Maintenance::kAll);
  services.loop.run_ready();
  CHECK(durable == 2);
  CHECK(services.log->commits() == 1);
}

TEST_CASE("what waits when a store is stopped is done in its last turns") {
  ServiceContext services;
  bool durable = false;
  services.log->write({}, entries(1, 1, 1), [&] { durable = true; });
  services.log->stop();
  services.loop.run_ready();
  CHECK(durable);
}

TEST_CASE("there is no further turn after a failed write, and nothing is completed") {
  ServiceContext services;
  bool durable = false;
  services.disk.fail_at(1, Fault::kIoError);
  services.log->write({}, entries(1, 1, 1), [&] { durable = true; });
  CHECK(services.hand->turn() == std::nullopt);
  services.hand->turn = nullptr;
  services.loop.run_ready();
  CHECK(!durable);
  CHECK(services.loop.fatal().size() == 1);
}

}  // namespace
