#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Protobuf's wire format, as far as etcd's messages for keys use it. Ref: protobuf.dev, Encoding
namespace holdfast::cli::etcd {

/// An encoded field. A message is the concatenation of its fields.
std::string number_field(std::uint64_t id, std::uint64_t number);
std::string bytes_field(std::uint64_t id, std::string_view bytes);

/// The fields of a message. The views point into the parsed bytes. A missing field is zero or empty.
class ProtobufMessage {
 public:
  /// Returns: nullopt if the bytes are malformed.
  static std::optional<ProtobufMessage> parse(std::string_view bytes);

  std::uint64_t number(std::uint64_t id) const;
  std::string_view bytes(std::uint64_t id) const;
  std::vector<std::string_view> repeated(std::uint64_t id) const;

 private:
  struct Entry {
    std::uint64_t id = 0;
    std::uint64_t number = 0;
    std::string_view bytes;
  };
  std::vector<Entry> entries_;
};

}  // namespace holdfast::cli::etcd
