#include "server/buffer_budgets.h"

#include "base/limits.h"
#include "rpc/server_statistics.h"
#include "tests/catch.h"

namespace holdfast::server {

TEST_CASE("buffer budgets shrink with the memory limit, but always hold the largest request") {
  using limits::kMiB;
  const std::size_t frame_bytes = rpc::RequestLimits().frame_bytes();
  CHECK(buffer_limits(0, frame_bytes).request_bytes == 128 * kMiB);
  CHECK(buffer_limits(65'536 * kMiB, frame_bytes).request_bytes == 128 * kMiB);
  CHECK(buffer_limits(1024 * kMiB, frame_bytes).request_bytes == 64 * kMiB);
  CHECK(buffer_limits(1024 * kMiB, frame_bytes).response_bytes == 128 * kMiB);
  CHECK(buffer_limits(100 * kMiB, frame_bytes).request_bytes == 16 * kMiB);

  const std::size_t largest_frame_bytes = rpc::RequestLimits{limits::kMostRequestBytes}.frame_bytes();
  const std::size_t largest_json_bytes = 3 * largest_frame_bytes;
  CHECK(buffer_limits(100 * kMiB, largest_frame_bytes).request_bytes > largest_json_bytes);
}

}  // namespace holdfast::server
