#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace holdfast::sdk {

/// Which process a client belongs to. A child made by fork() has a copy of the client's memory and none of
/// its threads: nobody answers there, a mutex may be locked for ever, and the connections are the parent's.
/// Thread: any.
class OwnerProcess {
 public:
  OwnerProcess();

  /// The first to call this makes its process the owner.
  void claim();
  /// True in a child, or grandchild, of the owner.
  bool is_forked() const;

 private:
  std::atomic<std::uint64_t> owner_;
};

/// Identifies the calling thread. Unlike a thread id, the number is never reused.
std::uint64_t number_of_this_thread();

/// As std::make_shared(), for a T that several threads use: a forked child never destroys its copy.
template <typename T, typename... Args>
std::shared_ptr<T> make_fork_safe(Args&&... args) {
  return std::shared_ptr<T>(new T(std::forward<Args>(args)...), [](T* made) {
    if (!made->is_forked()) delete made;
  });
}

}  // namespace holdfast::sdk
