#pragma once

#include <memory>
#include <string>

#include "holdfast/client.h"

/// Support for testing programs that use Holdfast.
namespace holdfast::client::testing {

/// A real one-member cluster, run by `holdfastd --dev` of version 0.8.0 or later. The destructor stops the
/// member, which removes its temporary data. The member also stops if the test process crashes.
class [[nodiscard]] Server {
 public:
  /// Returns when the member supports all features. `program` is holdfastd or its directory. The default is
  /// HOLDFAST_BIN, or else PATH. Errors: kUnavailable, with the member's log.
  static Result<Server> start(std::string program = {});
  Server(Server&&) noexcept;
  Server& operator=(Server&&) noexcept;
  ~Server();

  /// "127.0.0.1:PORT"
  const std::string& endpoint() const;
  /// The options for a client of this member.
  Options options() const { return {.endpoints = {endpoint()}}; }

 private:
  class Impl;
  explicit Server(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

/// A new member and a client for each test. Pass it to Catch2's TEST_CASE_METHOD, or derive a GoogleTest
/// fixture from it. The constructor throws if the member does not start.
struct Fixture {
  Server server = Server::start().value();
  Client client{server.options()};
};

/// Takes the lock away from its holder, as `holdfast unlock --now` does. When this returns, the lock is free,
/// is_safe() is false, and on_lost is scheduled. Errors: kNotHolder if the lock was not held.
Result<void> lose_lock(Client& client, const Lock& lock);

}  // namespace holdfast::client::testing
