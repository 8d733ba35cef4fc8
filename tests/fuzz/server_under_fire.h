#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "net/served_connection.h"
#include "rpc/protocol_context.h"

namespace holdfast::fuzz {

/// A node of one member with its door on a port of loopback, which connection after connection runs into.
class ServerUnderFire {
 public:
  /// Kept from one input to the next, as a server meets one client after the other. All targets share it: a
  /// thread has one loop.
  static ServerUnderFire& standing();

  ServerUnderFire();
  ~ServerUnderFire();

  /// One connection in this protocol that says these bytes and nothing more. Returns when the node has done
  /// with it.
  void take(net::Protocol spoken, std::string_view bytes);
  /// For calls without a connection, of one input. Valid until the next one.
  rpc::ProtocolContext& begin_input();
  /// Lets the node do what is ready.
  void turn();
  /// What a client's connection says when it makes calls, a few of each service.
  std::vector<std::string> record_calls();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
  std::size_t taken_ = 0;
};

}  // namespace holdfast::fuzz
