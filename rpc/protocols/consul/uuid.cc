#include "rpc/protocols/consul/uuid.h"

#include <array>
#include <cctype>
#include <charconv>
#include <cstdint>

#include "base/letter_case.h"
#include "base/text.h"

namespace holdfast::rpc::consul {

namespace {

constexpr std::array<std::size_t, 4> kHyphenPositions = {8, 13, 18, 23};
constexpr std::size_t kUuidSize = 36;

/// FNV-1a. DO NOT CHANGE: clients keep the IDs across an upgrade.
std::uint64_t uuid_hash(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char letter : text) hash = (hash ^ static_cast<unsigned char>(letter)) * 0x100000001b3;
  return hash;
}

std::string uuid_of(std::uint64_t number) {
  std::string text = hex(number, 16);
  text += hex(uuid_hash(text), 16);
  for (const std::size_t position : kHyphenPositions) text.insert(position, 1, '-');
  return text;
}

}  // namespace

std::string session_uuid(LeaseId lease) { return uuid_of(lease.value()); }

std::string node_uuid(std::string_view name) { return uuid_of(uuid_hash(name)); }

std::optional<LeaseId> parse_session_uuid(std::string_view text) {
  if (text.size() != kUuidSize) return std::nullopt;
  std::string digits;
  for (const char letter : text) {
    if (std::isxdigit(static_cast<unsigned char>(letter)) != 0) digits += letter;
  }
  for (const std::size_t position : kHyphenPositions) {
    if (text[position] != '-' || digits.size() != kUuidSize - kHyphenPositions.size()) return std::nullopt;
  }
  std::uint64_t number = 0;
  std::from_chars(digits.data(), digits.data() + 16, number, 16);
  return uuid_of(number) == lower_case(text) ? LeaseId(number) : LeaseId();
}

}  // namespace holdfast::rpc::consul
