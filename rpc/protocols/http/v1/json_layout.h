#pragma once

#include <capnp/any.h>
#include <capnp/schema.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Tables that tell the JSON reader and writer where each field of the API is stored in a message. They are
/// built once from the schemas, because reflection costs several times as much as the rest of a request.
/// Ref: https://capnproto.org/encoding.html
namespace holdfast::rpc::http {

struct StructLayout;

/// The position of a number, a Boolean or an enum in a struct's data section.
struct DataSlot {
  unsigned bits = 0;
  unsigned offset = 0;              ///< in multiples of `bits`
  std::uint64_t default_value = 0;  ///< of the schema; a value is stored XORed with its default

  /// Returns the default if the section is too short, as it is behind a null pointer.
  std::uint64_t load(kj::ArrayPtr<const kj::byte> data) const;
  /// Requires: the section contains the slot.
  void store(kj::ArrayPtr<kj::byte> data, std::uint64_t value) const;
};

/// The types that the API uses. A schema with any other type fails when the tables are built.
enum class ValueKind : std::uint8_t { kBool, kUnsigned, kEnum, kText, kData, kStruct, kList };

/// The type and the position of a field or a list element. Cap'n Proto can present every list as a list of
/// structs, so an element that is not a struct is described as the first field of a struct.
struct ValueLayout {
  ValueKind kind = ValueKind::kBool;
  DataSlot slot;                             ///< unless is_pointer()
  unsigned pointer = 0;                      ///< the index in the pointer section, if is_pointer()
  std::vector<std::string_view> enumerants;  ///< of kEnum, by number
  const StructLayout* structure = nullptr;   ///< of kStruct
  const ValueLayout* element = nullptr;      ///< of kList

  bool is_pointer() const { return kind >= ValueKind::kText; }
  /// Returns a null pointer if the section is too short. Requires: is_pointer().
  capnp::AnyPointer::Reader pointer_in(capnp::AnyStruct::Reader parent) const {
    const auto pointers = parent.getPointerSection();
    return pointer < pointers.size() ? pointers[pointer] : capnp::AnyPointer::Reader();
  }
  capnp::AnyPointer::Builder pointer_in(capnp::AnyStruct::Builder parent) const {
    return parent.getPointerSection()[pointer];
  }
};

struct FieldLayout {
  std::string_view name;
  std::string label;  ///< the text between the previous value and this value: ,"name":
  ValueLayout value;
  std::optional<std::uint16_t> discriminant;  ///< set for a member of the struct's union

  // The value of a field that a request omits, if that is not the schema's default.
  std::optional<std::uint64_t> value_if_omitted;
  std::optional<std::size_t> implied_by;  ///< this flag is true if the request has the field with this index

  /// The field's pointer in an AnyStruct::Reader or an AnyStruct::Builder.
  auto in(auto parent) const { return value.pointer_in(parent); }
};

struct StructLayout {
  static constexpr std::size_t kMaxFields = 48;
  /// Requests have their own forms for a key range, and responses have their own form for an error.
  enum class Form : std::uint8_t { kFields, kKeyRange, kError };

  Form form = Form::kFields;
  std::uint16_t data_words = 0;
  std::uint16_t pointer_count = 0;
  std::optional<DataSlot> discriminant;   ///< set if the struct has a union
  std::vector<FieldLayout> fields;        ///< in the schema's order, without capabilities
  std::vector<std::size_t> alphabetical;  ///< the indexes of `fields`, sorted by name

  /// Returns: null if there is no such field.
  const FieldLayout* find(std::string_view name) const;
  /// Creates an empty struct of this type.
  capnp::AnyStruct::Builder init(capnp::AnyPointer::Builder pointer) const {
    return pointer.initAsAnyStruct(data_words, pointer_count);
  }
};

/// Requires: a method of schema/api.capnp or schema/streams.capnp uses the type. Thread: any.
const StructLayout& layout_of(capnp::StructSchema type);

}  // namespace holdfast::rpc::http
