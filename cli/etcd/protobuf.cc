#include "cli/etcd/protobuf.h"

#include <algorithm>

namespace holdfast::cli::etcd {

namespace {

enum WireType : std::uint64_t { kVarint = 0, kFixed64 = 1, kLengthDelimited = 2, kFixed32 = 5 };

std::string varint(std::uint64_t number) {
  std::string bytes;
  for (; number >= 0x80; number >>= 7) bytes.push_back(static_cast<char>(number | 0x80));
  bytes.push_back(static_cast<char>(number));
  return bytes;
}

std::optional<std::uint64_t> take_varint(std::string_view& rest) {
  std::uint64_t number = 0;
  for (int shift = 0; shift < 64 && !rest.empty(); shift += 7) {
    const auto byte = static_cast<std::uint8_t>(rest.front());
    rest.remove_prefix(1);
    number |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return number;
  }
  return std::nullopt;
}

}  // namespace

std::string number_field(std::uint64_t id, std::uint64_t number) {
  return varint(id << 3 | kVarint) + varint(number);
}

std::string bytes_field(std::uint64_t id, std::string_view bytes) {
  return (varint(id << 3 | kLengthDelimited) + varint(bytes.size())).append(bytes);
}

std::optional<ProtobufMessage> ProtobufMessage::parse(std::string_view bytes) {
  ProtobufMessage message;
  while (!bytes.empty()) {
    const auto tag = take_varint(bytes);
    if (!tag) return std::nullopt;
    const std::uint64_t type = *tag & 7;
    std::optional<std::uint64_t> number;
    if (type == kVarint || type == kLengthDelimited) number = take_varint(bytes);
    if (type == kFixed64 || type == kFixed32) number = type == kFixed64 ? 8 : 4;
    if (!number) return std::nullopt;
    const std::uint64_t size = type == kVarint ? 0 : *number;
    if (size > bytes.size()) return std::nullopt;
    message.entries_.push_back({*tag >> 3, type == kVarint ? *number : 0, bytes.substr(0, size)});
    bytes.remove_prefix(size);
  }
  return message;
}

std::uint64_t ProtobufMessage::number(std::uint64_t id) const {
  const auto found = std::ranges::find(entries_, id, &Entry::id);
  return found == entries_.end() ? 0 : found->number;
}

std::string_view ProtobufMessage::bytes(std::uint64_t id) const {
  const auto found = std::ranges::find(entries_, id, &Entry::id);
  return found == entries_.end() ? std::string_view() : found->bytes;
}

std::vector<std::string_view> ProtobufMessage::repeated(std::uint64_t id) const {
  std::vector<std::string_view> all;
  for (const Entry& entry : entries_) {
    if (entry.id == id) all.push_back(entry.bytes);
  }
  return all;
}

}  // namespace holdfast::cli::etcd
