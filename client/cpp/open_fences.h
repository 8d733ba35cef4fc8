#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

namespace holdfast::sdk {

/// The fence files that this process has open. A flock() belongs to an open file description. A second open()
/// by the same thread would therefore deadlock, and a forked child would keep the lock until it exits. This
/// table lets a thread reuse its description, and closes all descriptors in a forked child. Thread: any.
class OpenFences {
 public:
  struct Use {
    std::uint64_t id = 0;  ///< for close(); never zero
    int descriptor = -1;
    std::optional<std::uint64_t> outer_token;  ///< set if this thread is already inside the fence
  };

  /// The table is global because fork handlers are. It is never destroyed, so a Fence can be global too.
  static OpenFences& of_this_process();

  /// Opens or creates the file, without locking it. Returns: nullopt on failure, with errno set.
  std::optional<Use> open(const std::string& path, std::uint64_t token);
  /// Unlocks and closes the file after its last use. Does nothing for an id from before a fork.
  void close(std::uint64_t id);

 private:
  struct File {
    int descriptor;
    dev_t device;
    ino_t inode;
    std::uint64_t thread;
    std::uint64_t token;
    std::uint64_t uses;
  };

  OpenFences() = default;
  void close_inherited();

  std::mutex mutex_;  ///< also held across fork(), so that the child finds every descriptor in the table
  std::map<std::uint64_t, File> files_;
  std::uint64_t last_id_ = 0;
};

}  // namespace holdfast::sdk
