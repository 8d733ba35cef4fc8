#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "rpc/protocols/capnp/transaction_codec.h"
#include "state/feature_level.h"
#include "tests/rpc/calls.h"

namespace holdfast::test {

/// Writes down a transaction, and beside it what its steps read. Steps are made in the order in which they
/// stand in it: braces see to that.
class TransactionWriter {
 public:
  state::Step put(const std::string& key, const std::string& value, bool replaced = false) {
    reads_.push_back({{}, replaced});
    return state::PutStep{key, Blob(value), {}, false, false};
  }
  state::Step remove(config::KeyRange range, bool replaced = false) {
    reads_.push_back({{}, replaced});
    return state::DeleteStep{std::move(range)};
  }
  state::Step get(rpc::GetRange get) {
    const state::ReadStep step{get.revision};
    reads_.push_back({std::move(get), false});
    return step;
  }
  state::Step get(config::KeyRange range) {
    rpc::GetRange wanted;
    wanted.range = std::move(range);
    return get(std::move(wanted));
  }
  state::Step get(const std::string& key) { return get(config::KeyRange::one(key)); }
  rpc::Transact done(state::Transaction transaction) && {
    return {std::move(transaction), std::move(reads_)};
  }

 private:
  std::vector<rpc::Transact::Read> reads_;
};

inline auto transact_request(schema::Config::Client config, const rpc::Transact& asked) {
  auto request = config.transactRequest();
  rpc::write_transact(asked, request.initTransaction());
  return request;
}

/// Waits until transactions are enabled.
inline void enable_transactions(Cluster& cluster) {
  cluster.leader();
  REQUIRE(cluster.run_until([&] {
    return std::all_of(cluster.members.begin(), cluster.members.end(), [](const auto& member) {
      return member->node->machine().feature_level() >= state::level::kSecondRelease;
    });
  }));
}

template <typename Request>
Result<rpc::TransactionAnswer> try_transact(Cluster& cluster, Request&& request) {
  auto results = cluster.call(std::forward<Request>(request));
  if (auto done = error_of(results); !done) return fail(done.error());
  return rpc::read_transacted(results.getOutcome().getOk());
}

inline rpc::TransactionAnswer transact(Cluster& cluster, schema::Config::Client config,
                                       const rpc::Transact& asked) {
  auto answer = try_transact(cluster, transact_request(config, asked));
  INFO((answer ? "" : answer.error().message));
  REQUIRE(answer);
  return *std::move(answer);
}

/// "a=1 b=2", and what else a page says.
inline std::string text_of(const rpc::RangePage& page) {
  std::string text;
  for (const config::KeyValue& key : page.entries) {
    text += (text.empty() ? "" : " ") + std::string(key.key()) + "=" + std::string(key.value());
  }
  return text + (page.more ? " ..." : "");
}

}  // namespace holdfast::test
