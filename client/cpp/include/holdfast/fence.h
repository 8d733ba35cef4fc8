#pragma once

#include <cstdint>
#include <string>

#include "holdfast/result.h"

namespace holdfast::client {

/// Keeps the former holders of an exclusive lock away from a resource on a disk, however long they slept. A
/// file beside the resource has the highest token that was let in. While a Fence lives it has that file
/// locked, so no newer holder writes between the check and the end of this one's write. Needs no cluster.
///
///     if (auto fence = Fence::enter("ledger.fence", lock.token())) append_to_the_ledger();
class [[nodiscard]] Fence {
 public:
  /// Waits while another thread or process is inside. Makes the file if it is missing; a higher token is
  /// durable in it before this returns.
  /// A thread that is already inside can enter again with the same token. A forked child is not inside.
  /// Errors: kNotHolder (a higher token was here); kInvalidArgument (the token is zero, the file cannot be
  /// used or has something else in it, or this thread is inside with a lower token).
  static Result<Fence> enter(const std::string& file, std::uint64_t token);

  Fence(Fence&& other) noexcept;
  Fence& operator=(Fence&& other) noexcept;
  /// Lets the next one in, once all of the thread's nested Fences are destroyed.
  ~Fence();

 private:
  explicit Fence(std::uint64_t id) : id_(id) {}
  std::uint64_t id_;
};

}  // namespace holdfast::client
