#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::rpc::http {

/// Bounds the memory for a request's repeated headers. KJ joins the values of a header that is in its header
/// table, and keeps every intermediate string, so the memory would be quadratic in the size of the request.
class HeaderBudget {
 public:
  /// Checks an HTTP/1.1 head before KJ parses the head.
  static bool allows(std::string_view head);

  /// Counts a header that takes `bytes`. Returns: false if the request must be rejected.
  bool add(std::string_view name, std::size_t bytes);

 private:
  std::uint64_t seen_ = 0;  // one bit per header of the table
  std::size_t header_bytes_ = 0;
  std::size_t repetitions_ = 0;
};

}  // namespace holdfast::rpc::http
