#include "config/key_value.h"

#include <cstring>
#include <new>
#include <type_traits>

#include "base/check.h"

namespace holdfast::config {

// They are compared as the bytes that they are.
static_assert(std::has_unique_object_representations_v<KeyValue::Numbers>);
static_assert(std::has_unique_object_representations_v<KeyValue::Extras>);

namespace {

/// Does not cut through a UTF-8 character.
std::string_view truncated(std::string_view user) {
  if (user.size() <= KeyValue::kMaxUserBytes) return user;
  std::size_t size = KeyValue::kMaxUserBytes;
  while (size > 0 && (static_cast<unsigned char>(user[size]) & 0xC0U) == 0x80U) --size;
  return user.substr(0, size);
}

}  // namespace

KeyValue::KeyValue(std::uint32_t type, std::string_view key, std::string_view user, std::string_view value,
                   const Numbers& numbers, const Extras* extras, ValueId value_id)
    : bytes_(Blob::written(
          kKeyAt + key.size() + user.size() + (extras != nullptr ? sizeof(Extras) : 0) +
              (value_id != 0 ? sizeof value_id : 0) + value.size(),
          [&](char* to) {
            INVARIANT(key.size() < kHasValueId, "a key's size is a 21-bit number");
            new (to) Numbers(numbers);
            const auto head = static_cast<std::uint32_t>(key.size() | user.size() << kUserSizeShift) | type;
            std::memcpy(to + kHeadAt, &head, sizeof head);
            key.copy(to + kKeyAt, key.size());
            user.copy(to + kKeyAt + key.size(), user.size());
            char* rest = to + kKeyAt + key.size() + user.size();
            if (extras != nullptr) {
              std::memcpy(rest, extras, sizeof(Extras));
              rest += sizeof(Extras);
            }
            if (value_id != 0) {
              std::memcpy(rest, &value_id, sizeof value_id);
              rest += sizeof value_id;
            }
            value.copy(rest, value.size());
          })) {}

KeyValue KeyValue::put(std::string_view key, std::string_view value, const Numbers& numbers,
                       std::string_view user, const Extras& extras, ValueId value_id) {
  const bool has_extras = extras != Extras{};
  return KeyValue((has_extras ? kHasExtras : 0) | (value_id != 0 ? kHasValueId : 0), key, truncated(user),
                  value, numbers, has_extras ? &extras : nullptr, value_id);
}

KeyValue KeyValue::deletion(std::string_view key, Revision at, WallTime time, std::string_view user,
                            std::uint64_t cause) {
  const Extras extras{cause, 0, {}};
  return KeyValue(kDeletion | (cause != 0 ? kHasExtras : 0), key, truncated(user), {}, {{}, at, 0, {}, time},
                  cause != 0 ? &extras : nullptr, 0);
}

bool operator==(const KeyValue& a, const KeyValue& b) {
  if (!a || !b || a.value_id() == b.value_id()) return a.bytes_ == b.bytes_;
  return a.revision() == b.revision() &&  // usually avoids the copies
         a.with_value(a.value(), 0).bytes_ == b.with_value(b.value(), 0).bytes_;
}

}  // namespace holdfast::config
