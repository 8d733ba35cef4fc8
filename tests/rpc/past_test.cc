#include "rpc/protocols/capnp/conversions.h"
#include "rpc/protocols/capnp/transaction_codec.h"
#include "tests/catch.h"
#include "tests/rpc/transactions.h"

/// The past, over a connection.
namespace holdfast::test {

namespace {

struct Past {
  Past() { enable_transactions(cluster); }

  std::uint64_t put(const std::string& key, const std::string& value) {
    return test::put(cluster, config, key, value);
  }
  /// All keys. Returns: "a=1 b=2", or the error's name.
  std::string read(const rpc::GetRange& wanted) {
    auto request = config.getRequest();
    rpc::write_get(wanted, request.initGet());
    const auto results = cluster.call(request);
    if (const auto done = error_of(results); !done) return std::string(name_of(done.error().code));
    return text_of(rpc::read_page(results.getOutcome().getOk()));
  }
  /// Page by page. Returns: "a=2 (1) b=", the last being a deletion.
  std::string changes(std::uint64_t limit) {
    std::string text;
    std::string after;
    std::uint64_t before = 0;
    for (bool more = true; more;) {
      auto request = config.changesRequest();
      request.initRange();
      request.setLimit(limit);
      request.setBefore(before);
      request.setAfter(as_data(after));
      const auto results = cluster.call(request);
      REQUIRE(error_of(results));
      const auto list = results.getOutcome().getOk();
      more = list.getMore();
      CHECK(list.getChanges().size() <= limit);
      for (const auto read : list.getChanges()) {
        const config::Change change = rpc::read_change(read);
        text += std::string(change.key()) + "=" + std::string(change.value());
        if (change.before) text += " (" + std::string(change.before.value()) + ")";
        text += " ";
        before = change.revision().value();
        after = change.key();
      }
    }
    return text;
  }

  Cluster cluster;
  schema::Holdfast::Client holdfast = cluster.connect(cluster.leader());
  schema::Config::Client config = holdfast.configRequest().send().getConfig();
};

}  // namespace

TEST_CASE("a range is read as it was at a revision, in any order") {
  Past past;
  past.put("a", "1");
  past.put("b", "2");
  const std::uint64_t then = past.put("c", "0");
  past.put("b", "3");
  past.put("d", "4");
  rpc::GetRange get;
  CHECK(past.read(get) == "a=1 b=3 c=0 d=4");
  get.revision = Revision(then);
  CHECK(past.read(get) == "a=1 b=2 c=0");
  get.sort_by = rpc::SortBy::kValue;
  CHECK(past.read(get) == "c=0 a=1 b=2");
  get.descending = true;
  get.skip = 1;
  CHECK(past.read(get) == "a=1 c=0");
  get.skip = 0;
  get.mod_revision.least = Revision(then);
  CHECK(past.read(get) == "c=0");
  get.sort_by = static_cast<rpc::SortBy>(77);
  CHECK(past.read(get) == "invalid_argument");
}

TEST_CASE("a revision that does not exist yet is refused, not invented") {
  Past past;
  rpc::GetRange get;
  get.revision = Revision(1000);
  CHECK(past.read(get) == "future_revision");
}

TEST_CASE("past changes come page by page, also where a page ends within a revision") {
  Past past;
  for (const char* key : {"a", "b", "c"}) past.put(key, "1");
  past.put("b", "2");
  auto removal = past.config.deleteRequest();
  removal.initDelete().initRange();
  REQUIRE(error_of(past.cluster.call(removal)));
  const std::uint64_t limit = GENERATE(1, 2, 3, 4, 100);
  CHECK(past.changes(limit) == "a= (1) b= (2) c= (1) b=2 (1) c=1 b=1 a=1 ");
}

TEST_CASE("the newest revision of a time is found, and none before the history") {
  Past past;
  const std::uint64_t newest = past.put("a", "1");
  const auto revision_at = [&past](std::uint64_t time) {
    auto request = past.config.revisionAtRequest();
    request.setTimeMs(time);
    const auto results = past.cluster.call(request);
    const auto done = error_of(results);
    return done ? std::to_string(results.getOutcome().getOk().getRevision())
                : std::string(name_of(done.error().code));
  };
  // The time of all changes here.
  CHECK(revision_at(1'700'000'000'000) == std::to_string(newest));
  CHECK(revision_at(UINT64_MAX) == std::to_string(newest));
  CHECK(revision_at(1'699'999'999'999) == "compacted");
}

}  // namespace holdfast::test
