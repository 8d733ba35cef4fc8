#pragma once

#include <cstdint>
#include <string>
#include <vector>

/// The clients that watch keys or a service. Included by holdfast/client.h.
namespace holdfast::client {

struct WatchersOptions {
  static constexpr std::size_t kMaxRanges = 1000;

  /// Selects the watchers of these keys and prefixes, or else of this service.
  std::vector<std::string> keys = {};
  std::vector<std::string> prefixes = {};
  std::string service = {};
  std::uint64_t revision = 0;  ///< of a write whose delivery is checked; leaves out the console's watches
  bool problems_only = false;  ///< lists only the watchers that reject their settings or lack `revision`
  std::string cursor = {};     ///< WatcherPage::next
  std::uint32_t limit = 0;     ///< of the page; zero: the member chooses
};

/// An open watch or blocking read.
struct WatcherInfo {
  /// Of keys or of service names. An empty `end` extends the range to the last name.
  struct Range {
    std::string begin;
    std::string end;
  };

  std::string member;
  std::string user;
  std::string address;
  std::string name;             ///< see Options::client_name; empty for other clients
  std::string protocol;         ///< "capnp", "http", "etcd" or "consul"
  std::vector<Range> ranges;    ///< the watched ranges that match the request
  std::uint64_t delivered = 0;  ///< the revision up to which the member has sent every change
  std::uint64_t rejected = 0;   ///< the revision whose settings the client rejects, or zero
  std::uint64_t number = 0;     ///< distinguishes the watches of one member
};

/// The counts cover all pages.
struct WatcherPage {
  std::vector<WatcherInfo> watchers;
  std::uint64_t total = 0;
  std::uint64_t named = 0;   ///< the other watchers cannot report a rejection
  std::uint64_t behind = 0;  ///< lack WatchersOptions::revision, or still reject an earlier revision
  std::uint64_t rejecting = 0;
  std::uint64_t hidden = 0;          ///< belong to other users, and the caller may not read the cluster
  std::vector<std::string> missing;  ///< the members that did not respond
  std::string next;                  ///< empty on the last page
};

}  // namespace holdfast::client
