#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::rpc::consul {

/// Whether the value of an Accept-Encoding header allows gzip, and does not prefer an uncompressed response.
/// Ref: RFC 9110, 12.5.3
bool accepts_gzip(std::string_view accept_encoding);

/// Compresses a text piece by piece into one gzip stream. Ref: RFC 1952
///
/// No piece refers to an earlier piece. The encoder therefore keeps none of zlib's 256 KiB of state between
/// pieces, and a copy of the encoder can continue the stream.
class GzipEncoder {
 public:
  /// Requires: `piece` is smaller than 1 GiB.
  void append(std::string_view piece, bool is_last, std::string& out);

 private:
  bool has_header_ = false;
  std::uint32_t crc_ = 0;
  std::uint32_t text_bytes_ = 0;  // modulo 2^32
};

}  // namespace holdfast::rpc::consul
