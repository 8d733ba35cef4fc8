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
  /// Errors: kNotHolder (a higher token was here); kInvalidArgument (the token is zero, or the file cannot be
  /// used or has something else in it).
  static Result<Fence> enter(const std::string& file, std::uint64_t token);

  Fence(Fence&& other) noexcept;
  Fence& operator=(Fence&& other) noexcept;
  /// Lets the next one in.
  ~Fence();

 private:
  explicit Fence(int descriptor) : descriptor_(descriptor) {}
  int descriptor_;
};

}  // namespace holdfast::client
