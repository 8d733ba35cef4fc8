#pragma once

#include <cstdint>
#include <cstring>
#include <new>
#include <string_view>
#include <utility>

#include "base/blob.h"
#include "base/ids.h"
#include "base/large_value.h"
#include "base/time.h"

namespace holdfast::config {

/// A key at one revision: with its value, or deleted. Key, value and numbers lie in one piece of memory that
/// all its holders share: the table, the history, the checkpoint and every watcher's queue. Immutable;
/// copying one copies a pointer.
class KeyValue {
 public:
  struct Numbers {
    Revision create_revision;   ///< of the put that created the key
    Revision mod_revision;      ///< of the put or deletion that made this
    std::uint64_t version = 0;  ///< puts since the key was created; starts at 1
    LeaseId lease = {};         ///< none if zero
    WallTime time{0};           ///< of that put or deletion; zero: not known
    friend bool operator==(const Numbers&, const Numbers&) = default;
  };

  /// The fields of Consul's API. They take memory only in a key that has any.
  struct Extras {
    std::uint64_t flags;
    std::uint64_t lock_index;  ///< how often the key was acquired
    LeaseId holder;            ///< the session that holds the key; independent of the key's lease
    friend bool operator==(const Extras&, const Extras&) = default;
  };

  /// None: false in a condition, and nothing else can be asked of it.
  KeyValue() = default;
  /// A longer user name is truncated, because one command can copy the name to a million deleted keys.
  static constexpr std::size_t kMaxUserBytes = 128;

  /// Both copy the bytes. Requires: a key of less than 2 MiB.
  static KeyValue put(std::string_view key, std::string_view value, const Numbers& numbers,
                      std::string_view user = {}, const Extras& extras = {}, ValueId value_id = 0);
  /// It has no value, and of the numbers only mod_revision and time. A `cause` is stored in Extras::flags.
  static KeyValue deletion(std::string_view key, Revision at, WallTime time = {}, std::string_view user = {},
                           std::uint64_t cause = 0);

  explicit operator bool() const { return !bytes_.empty(); }
  bool is_put() const { return (head() & kDeletion) == 0; }
  std::string_view key() const { return bytes_.view().substr(kKeyAt, key_bytes()); }
  std::string_view value() const { return bytes_.view().substr(value_id_at() + value_id_bytes()); }
  /// The user who made the put or deletion; empty: none, or not known.
  std::string_view user() const { return {text() + kKeyAt + key_bytes(), user_bytes()}; }
  /// Of key, user and value. None: 0.
  std::size_t text_bytes() const { return bytes_.empty() ? 0 : bytes_.size() - kKeyAt - value_id_bytes(); }
  /// The value, and this with it.
  Blob shared_value() const { return bytes_.part(value()); }
  const Numbers& numbers() const { return *std::launder(reinterpret_cast<const Numbers*>(text())); }
  Revision create_revision() const { return numbers().create_revision; }
  Revision mod_revision() const { return numbers().mod_revision; }
  Revision revision() const { return numbers().mod_revision; }
  std::uint64_t version() const { return numbers().version; }
  LeaseId lease() const { return numbers().lease; }
  WallTime time() const { return numbers().time; }
  bool has_extras() const { return (head() & kHasExtras) != 0; }
  Extras extras() const {
    Extras extras{};
    if (has_extras()) std::memcpy(static_cast<void*>(&extras), text() + extras_at(), sizeof extras);
    return extras;
  }

  /// Moment::deletion_cause, if this is the deletion of a key that had a lease or a session. Otherwise zero.
  std::uint64_t deletion_cause() const { return is_put() ? 0 : extras().flags; }

  ValueId value_id() const {
    ValueId id = 0;
    if (value_id_bytes() != 0) std::memcpy(&id, text() + value_id_at(), sizeof id);
    return id;
  }
  /// The key was read from a checkpoint, and its large value has not been read yet.
  bool lacks_value() const { return value_id_bytes() != 0 && value().empty(); }
  /// A copy of this put.
  KeyValue with_value(std::string_view value, ValueId id) const {
    return put(key(), value, numbers(), user(), extras(), id);
  }

  /// Ignores the IDs of the values.
  friend bool operator==(const KeyValue& a, const KeyValue& b);

 private:
  // numbers | head | key | user | extras, if any | the value's ID, if any | value
  // From its highest bit down, the head contains kDeletion, the user's size (8 bits), kHasExtras,
  // kHasValueId and the key's size.
  static constexpr std::uint32_t kDeletion = 1U << 31;
  static constexpr unsigned kUserSizeShift = 23;
  static constexpr std::uint32_t kHasExtras = 1U << 22;
  static constexpr std::uint32_t kHasValueId = 1U << 21;
  static constexpr std::size_t kHeadAt = sizeof(Numbers);
  static constexpr std::size_t kKeyAt = kHeadAt + sizeof(std::uint32_t);

  KeyValue(std::uint32_t type, std::string_view key, std::string_view user, std::string_view value,
           const Numbers& numbers, const Extras* extras, ValueId value_id);
  const char* text() const { return bytes_.view().data(); }
  std::uint32_t head() const {
    std::uint32_t head = 0;
    std::memcpy(&head, text() + kHeadAt, sizeof head);
    return head;
  }
  std::size_t key_bytes() const { return head() & (kHasValueId - 1); }
  std::size_t user_bytes() const { return (head() & ~kDeletion) >> kUserSizeShift; }
  std::size_t extras_at() const { return kKeyAt + key_bytes() + user_bytes(); }
  std::size_t value_id_at() const { return extras_at() + (has_extras() ? sizeof(Extras) : 0); }
  std::size_t value_id_bytes() const { return (head() & kHasValueId) != 0 ? sizeof(ValueId) : 0; }

  Blob bytes_;
};

/// One change of one key: what a watcher sees, and what the history keeps. As a KeyValue it is the key after
/// the change.
struct Change : KeyValue {
  Change() = default;
  Change(KeyValue after, KeyValue replaced = {})  // NOLINT(google-explicit-constructor)
      : KeyValue(std::move(after)), before(std::move(replaced)) {}

  /// The key before it; none if the change created the key, or if what was there is not known.
  KeyValue before;

  /// With what it replaced.
  std::size_t text_bytes() const { return KeyValue::text_bytes() + before.text_bytes(); }

  friend bool operator==(const Change&, const Change&) = default;
};

/// When changes are made.
struct Moment {
  Revision revision;
  WallTime time{0};
  std::string_view user = {};       ///< who makes them
  bool has_value_ids = false;       ///< a large value gets an ID
  std::uint8_t deletion_cause = 0;  ///< a timeline::Cause; zero: it is not recorded
};

}  // namespace holdfast::config
