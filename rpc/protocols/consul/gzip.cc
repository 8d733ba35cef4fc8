#include "rpc/protocols/consul/gzip.h"

#include <zlib.h>

#include <algorithm>
#include <charconv>
#include <optional>

#include "base/check.h"
#include "base/letter_case.h"
#include "base/text.h"

namespace holdfast::rpc::consul {

namespace {

/// `parameter` is the text after a coding's semicolon, in lower case. An invalid weight excludes the coding.
double coding_weight(std::string_view parameter) {
  if (parameter.empty()) return 1;
  double weight = 0;
  if (parameter.starts_with("q=")) std::from_chars(parameter.begin() + 2, parameter.end(), weight);
  return weight;
}

/// Appends deflate blocks that end at a byte boundary.
void append_deflated(std::string_view piece, bool is_last, std::string& out) {
  constexpr int kMemoryLevel = 8;          // zlib's default
  constexpr std::size_t kFlushBytes = 16;  // deflateBound() does not count the empty block of a flush
  z_stream stream{};
  const int started =
      deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, -MAX_WBITS, kMemoryLevel, Z_DEFAULT_STRATEGY);
  INVARIANT(started == Z_OK, "zlib can allocate its state");
  const std::size_t start = out.size();
  out.resize(start + deflateBound(&stream, piece.size()) + kFlushBytes);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(piece.data()));
  stream.avail_in = static_cast<uInt>(piece.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data() + start);
  stream.avail_out = static_cast<uInt>(out.size() - start);
  deflate(&stream, is_last ? Z_FINISH : Z_SYNC_FLUSH);
  INVARIANT(stream.avail_in == 0 && stream.avail_out > 0, "the compressed piece fits in its bound");
  out.resize(out.size() - stream.avail_out);
  deflateEnd(&stream);
}

}  // namespace

bool accepts_gzip(std::string_view accept_encoding) {
  std::optional<double> gzip;
  std::optional<double> identity;
  double others = 0;
  for (const std::string& entry : split_list(lower_case(accept_encoding))) {
    const std::string_view text = entry;
    const std::size_t semicolon = std::min(text.find(';'), text.size());
    const std::string_view coding = trimmed(text.substr(0, semicolon));
    const double weight = coding_weight(trimmed(text.substr(std::min(semicolon + 1, text.size()))));
    if (coding == "gzip" || coding == "x-gzip") gzip = weight;
    if (coding == "identity") identity = weight;
    if (coding == "*") others = weight;
  }
  return gzip.value_or(others) > 0 && gzip.value_or(others) >= identity.value_or(others);
}

void GzipEncoder::append(std::string_view piece, bool is_last, std::string& out) {
  // The magic number, deflate, no flags, no time, and an unknown operating system.
  constexpr std::string_view kGzipHeader("\x1f\x8b\x08\0\0\0\0\0\0\xff", 10);
  if (!has_header_) out += kGzipHeader;
  has_header_ = true;
  if (!piece.empty() || is_last) append_deflated(piece, is_last, out);
  // crc32_z() would start again at a null pointer.
  if (!piece.empty())
    crc_ =
        static_cast<std::uint32_t>(crc32_z(crc_, reinterpret_cast<const Bytef*>(piece.data()), piece.size()));
  text_bytes_ += static_cast<std::uint32_t>(piece.size());
  if (!is_last) return;
  for (const std::uint32_t number : {crc_, text_bytes_}) {
    for (unsigned shift = 0; shift < 32; shift += 8) out += static_cast<char>(number >> shift);
  }
}

}  // namespace holdfast::rpc::consul
