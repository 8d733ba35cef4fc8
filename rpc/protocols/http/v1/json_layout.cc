#include "rpc/protocols/http/v1/json_layout.h"

#include <algorithm>
#include <list>
#include <set>
#include <unordered_map>

#include "base/check.h"
#include "schema/api.capnp.h"
#include "schema/fields.h"
#include "schema/streams.capnp.h"

namespace holdfast::rpc::http {
namespace {

std::uint64_t default_number(capnp::schema::Value::Reader value) {
  if (value.isBool()) return value.getBool() ? 1 : 0;
  if (value.isEnum()) return value.getEnum();
  if (value.isUint16()) return value.getUint16();
  return value.isUint32() ? value.getUint32() : value.getUint64();
}

/// The layouts of all structs that can be reached from the API's interfaces.
class LayoutTable {
 public:
  LayoutTable() {
    add_interface(capnp::Schema::from<schema::Holdfast>());
    add_interface(capnp::Schema::from<schema::Streams>());

    layout<schema::Config::Range0>().form = StructLayout::Form::kKeyRange;
    layout<schema::Error>().form = StructLayout::Form::kError;
    StructLayout& instance = layout<schema::Registry::Instance>();
    instance.fields[index_of(instance, "weight")].value_if_omitted = 1;
    imply(layout<schema::Config::Put>(), "expected", "conditional");
    imply(layout<schema::Config::Delete>(), "expected", "conditional");
    imply(layout<schema::Locks::Acquire>(), "waitMs", "bounded");
  }

  const StructLayout& at(capnp::StructSchema type) const {
    const auto found = structs_.find(type);
    INVARIANT(found != structs_.end(), "only the structs of the API have a JSON form");
    return found->second;
  }

 private:
  struct SchemaHash {
    std::size_t operator()(capnp::StructSchema type) const { return type.hashCode(); }
  };

  template <typename Struct>
  StructLayout& layout() {
    return structs_.at(capnp::Schema::from<Struct>());
  }

  static std::size_t index_of(const StructLayout& type, std::string_view name) {
    const FieldLayout* const field = type.find(name);
    INVARIANT(field != nullptr, "a JSON rule names a field of the schema");
    return field - type.fields.data();
  }

  /// Some values count only if a flag is set, because Cap'n Proto cannot tell 0 from an absent number. JSON
  /// can, so such a value sets its flag unless the request contains the flag too.
  static void imply(StructLayout& type, std::string_view value, std::string_view flag) {
    type.fields[index_of(type, flag)].implied_by = index_of(type, value);
  }

  void add_interface(capnp::InterfaceSchema interface) {
    if (!interface_ids_.insert(interface.getProto().getId()).second) return;
    for (const auto method : interface.getMethods()) {
      add_struct(method.getParamType());
      add_struct(method.getResultType());
    }
  }

  const StructLayout& add_struct(capnp::StructSchema type) {
    const auto [entry, is_new] = structs_.try_emplace(type);
    StructLayout& added = entry->second;
    if (!is_new) return added;
    const auto proto = type.getProto().getStruct();
    added.data_words = proto.getDataWordCount();
    added.pointer_count = proto.getPointerCount();
    if (proto.getDiscriminantCount() > 0) added.discriminant = DataSlot{16, proto.getDiscriminantOffset()};
    added.fields.reserve(type.getFields().size());
    for (const auto field : type.getFields()) {
      if (field.getType().isInterface()) {
        add_interface(field.getType().asInterface());
        continue;
      }
      added.alphabetical.push_back(added.fields.size());
      added.fields.push_back(describe_field(field));
    }
    INVARIANT(added.fields.size() <= StructLayout::kMaxFields, "the JSON reader has a slot for each field");
    std::ranges::sort(added.alphabetical, {}, [&](std::size_t index) { return added.fields[index].name; });
    return added;
  }

  FieldLayout describe_field(capnp::StructSchema::Field field) {
    const auto proto = field.getProto();
    INVARIANT(proto.isSlot(), "the JSON codec does not support groups");
    FieldLayout out;
    out.name = view_of(proto.getName());
    out.label.append(",\"").append(out.name).append("\":");
    out.value = describe_type(field.getType());
    if (out.value.is_pointer()) {
      INVARIANT(!proto.getSlot().getHadExplicitDefault(), "the JSON codec does not support pointer defaults");
      out.value.pointer = proto.getSlot().getOffset();
    } else {
      out.value.slot.offset = proto.getSlot().getOffset();
      out.value.slot.default_value = default_number(proto.getSlot().getDefaultValue());
    }
    if (proto.getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT) {
      out.discriminant = proto.getDiscriminantValue();
    }
    return out;
  }

  ValueLayout describe_type(capnp::Type type) {
    ValueLayout out;
    if (type.isStruct()) {
      out.kind = ValueKind::kStruct;
      out.structure = &add_struct(type.asStruct());
    } else if (type.isList()) {
      out.kind = ValueKind::kList;
      out.element = &elements_.emplace_back(describe_type(type.asList().getElementType()));
      INVARIANT(out.element->kind != ValueKind::kBool, "the JSON codec does not support lists of bits");
    } else if (type.isText() || type.isData()) {
      out.kind = type.isText() ? ValueKind::kText : ValueKind::kData;
    } else if (type.isEnum()) {
      out.kind = ValueKind::kEnum;
      out.slot.bits = 16;
      for (const auto enumerant : type.asEnum().getEnumerants()) {
        out.enumerants.push_back(view_of(enumerant.getProto().getName()));
      }
    } else if (type.isBool()) {
      out.kind = ValueKind::kBool;
      out.slot.bits = 1;
    } else {
      out.kind = ValueKind::kUnsigned;
      if (type.isUInt16()) out.slot.bits = 16;
      if (type.isUInt32()) out.slot.bits = 32;
      if (type.isUInt64()) out.slot.bits = 64;
      INVARIANT(out.slot.bits != 0, "the JSON codec supports every type that the API uses");
    }
    return out;
  }

  // Layouts point to each other, so these containers must not move their elements.
  std::unordered_map<capnp::StructSchema, StructLayout, SchemaHash> structs_;
  std::list<ValueLayout> elements_;
  std::set<std::uint64_t> interface_ids_;
};

}  // namespace

std::uint64_t DataSlot::load(kj::ArrayPtr<const kj::byte> data) const {
  if ((offset + 1) * bits > data.size() * 8) return default_value;
  const kj::byte* const first = data.begin() + offset * bits / 8;
  if (bits == 1) return ((*first >> (offset % 8)) & 1U) ^ default_value;
  std::uint64_t stored = 0;
  for (unsigned byte = bits / 8; byte > 0; --byte) stored = stored << 8U | first[byte - 1];
  return stored ^ default_value;
}

void DataSlot::store(kj::ArrayPtr<kj::byte> data, std::uint64_t value) const {
  INVARIANT((offset + 1) * bits <= data.size() * 8, "the struct has the size that its layout describes");
  kj::byte* const first = data.begin() + offset * bits / 8;
  const std::uint64_t stored = value ^ default_value;
  if (bits == 1) {
    *first = static_cast<kj::byte>((*first & ~(1U << (offset % 8))) | (stored << (offset % 8)));
  } else {
    for (unsigned byte = 0; byte < bits / 8; ++byte)
      first[byte] = static_cast<kj::byte>(stored >> (8 * byte));
  }
}

const FieldLayout* StructLayout::find(std::string_view name) const {
  const auto found = std::ranges::find(fields, name, &FieldLayout::name);
  return found == fields.end() ? nullptr : &*found;
}

const StructLayout& layout_of(capnp::StructSchema type) {
  static const LayoutTable layouts;
  return layouts.at(type);
}

}  // namespace holdfast::rpc::http
