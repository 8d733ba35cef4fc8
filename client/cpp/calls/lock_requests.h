#pragma once

#include <kj/async.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "client/cpp/link/engine.h"
#include "holdfast/lock_report.h"

/// What is asked of locks without claiming one. Thread: the I/O thread.
namespace holdfast::sdk {

/// A leader's value, and the revision at which it was proclaimed.
struct Proclamation {
  std::string value;
  std::uint64_t revision = 0;
};

struct LockQuery {
  std::string name;  ///< empty: all
  client::InspectOptions options = {};
};

kj::Promise<Result<std::vector<client::LockInfo>>> show_locks(Engine& engine, std::string name);
kj::Promise<Result<client::LockReport>> inspect_locks(Engine& engine, LockQuery query);
/// The first report whose digest is not `seen`. It asks on through outages.
/// Errors: what no waiting mends.
kj::Promise<Result<client::LockReport>> await_locks(Engine& engine, LockQuery query, std::uint64_t seen);
kj::Promise<Result<std::vector<client::HeldKey>>> list_held_keys(Engine& engine,
                                                                 client::HeldKeyOptions options);
kj::Promise<Result<bool>> check_lock(Engine& engine, std::string name, Token token);

// These return the revision.
kj::Promise<Result<std::uint64_t>> proclaim(Engine& engine, std::string name, Token token, std::string value);
/// Has no effect if the cluster has a newer value.
kj::Promise<Result<std::uint64_t>> proclaim_again(Engine& engine, std::string name, Token token,
                                                  Proclamation lost);
kj::Promise<Result<std::uint64_t>> ask_to_resign(Engine& engine, std::string name, Token token,
                                                 std::string successor);
kj::Promise<Result<std::uint64_t>> unlock(Engine& engine, std::string name, client::UnlockOptions options);

}  // namespace holdfast::sdk
