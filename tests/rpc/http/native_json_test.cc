#include "rpc/protocols/http/v1/native_json.h"

#include <capnp/message.h>

#include <set>
#include <string>

#include "schema/api.capnp.h"
#include "schema/fields.h"
#include "schema/streams.capnp.h"
#include "tests/catch.h"

namespace holdfast {
namespace {

using rpc::http::ValueKind;

/// Compares the layouts of all types that can be reached from a root with Cap'n Proto's reflection.
class LayoutChecker {
 public:
  void visit(capnp::Type type) {
    if (type.isList()) visit(type.asList().getElementType());
    if (type.isStruct()) check_struct(type.asStruct());
    if (!type.isInterface() || !interfaces_.insert(type.asInterface().getProto().getId()).second) return;
    for (const auto method : type.asInterface().getMethods()) {
      check_struct(method.getParamType());
      check_struct(method.getResultType());
    }
  }
  std::size_t checked_structs() const { return structs_.size(); }

 private:
  void check_struct(capnp::StructSchema type) {
    const auto& layout = rpc::http::layout_of(type);
    if (!structs_.insert(&layout).second) return;
    std::size_t count = 0;
    for (const auto field : type.getFields()) {
      visit(field.getType());
      if (field.getType().isInterface()) continue;
      INFO(type.getShortDisplayName().cStr() << "." << field.getProto().getName().cStr());
      const auto& described = layout.fields.at(count++);
      CHECK(std::string(described.name) == field.getProto().getName().cStr());
      check_type(field.getType(), described.value);
      check_position(field, layout, described);
    }
    CHECK(layout.fields.size() == count);
  }

  static void check_type(capnp::Type type, const rpc::http::ValueLayout& layout) {
    CHECK(type.isBool() == (layout.kind == ValueKind::kBool));
    CHECK(type.isText() == (layout.kind == ValueKind::kText));
    CHECK(type.isData() == (layout.kind == ValueKind::kData));
    if (type.isList()) check_type(type.asList().getElementType(), *layout.element);
    if (type.isStruct()) CHECK(layout.structure == &rpc::http::layout_of(type.asStruct()));
    if (!type.isEnum()) return;
    for (const auto enumerant : type.asEnum().getEnumerants()) {
      CHECK(std::string(layout.enumerants.at(enumerant.getOrdinal())) ==
            enumerant.getProto().getName().cStr());
    }
  }

  /// Sets the field through reflection and through the layout, and compares the two structs.
  static void check_position(capnp::StructSchema::Field field, const rpc::http::StructLayout& layout,
                             const rpc::http::FieldLayout& described) {
    capnp::MallocMessageBuilder expected_message;
    capnp::MallocMessageBuilder actual_message;
    auto reflected = expected_message.initRoot<capnp::DynamicStruct>(field.getContainingStruct());
    auto expected = reflected.as<capnp::AnyStruct>();
    auto actual = layout.init(actual_message.getRoot<capnp::AnyPointer>());
    const capnp::Type type = field.getType();
    if (described.value.is_pointer()) {
      type.isStruct() ? reflected.init(field) : reflected.init(field, 1);
      CHECK_FALSE(described.in(expected).isNull());
    } else {
      const auto& slot = described.value.slot;
      const std::uint64_t number = std::uint64_t{0x8182838485868788} >> (64 - slot.bits);
      if (type.isBool()) {
        reflected.set(field, true);
      } else {
        reflected.set(field, number);
      }
      CHECK(slot.load(expected.getDataSection()) == number);
      slot.store(actual.getDataSection(), number);
    }
    if (layout.discriminant && described.discriminant) {
      layout.discriminant->store(actual.getDataSection(), *described.discriminant);
    }
    CHECK(string_of(actual.getDataSection()) == string_of(expected.getDataSection()));
    CHECK(actual.getPointerSection().size() == expected.getPointerSection().size());
  }

  std::set<std::uint64_t> interfaces_;
  std::set<const rpc::http::StructLayout*> structs_;
};

/// The struct as it is written after it was read from `text`, or else the error message.
template <typename Struct>
std::string read_and_write(const std::string& text) {
  capnp::MallocMessageBuilder message;
  const auto value = message.initRoot<capnp::DynamicStruct>(capnp::Schema::from<Struct>());
  if (const auto read = rpc::http::read_json(text, value); !read) return read.error().message;
  std::string out;
  rpc::http::write_json(value.asReader(), out);
  return out;
}

}  // namespace

TEST_CASE("the JSON layouts agree with reflection for every struct of the API", "[http]") {
  LayoutChecker checker;
  checker.visit(capnp::Schema::from<schema::Holdfast>());
  checker.visit(capnp::Schema::from<schema::Streams>());
  CHECK(checker.checked_structs() > 200);
}

TEST_CASE("small and large requests follow the same JSON rules", "[http]") {
  const std::string padding(GENERATE(0, 100'000), ' ');
  const auto page = [&](const std::string& text) { return read_and_write<schema::Page>(text + padding); };
  for (const char* const text : {"", R"({"limit":-0})", R"({"limit":"-0"})", R"({"limit":7,"limit":null})"}) {
    CHECK(page(text) == R"({"cursor":"","limit":0})");
  }
  for (const char* const text : {"\xef\xbb\xbf{\"limit\":7}", R"({"limit":"007"})", R"({"l\u0069mit":7})",
                                 R"({"limit":99999999999999999999999,"limit":7})"}) {
    CHECK(page(text) == R"({"cursor":"","limit":7})");
  }
  for (const char* const text : {"{}{}", "{\"cursor\":\"\xff\"}", R"({"cursor":"\udc00"})",
                                 R"({"cursor":"\ud800\u0041"})", R"({"limit":1e999})", R"({"limit":07})"}) {
    CHECK_THAT(page(text), Catch::Contains("not JSON"));
  }
  CHECK_THAT(page(R"({"limit":7.0})"), Catch::Contains("is 7.0, not a whole number"));
  CHECK_THAT(page(R"({"z":1,"limit":[],"cursor":2})"), Catch::Contains(R"("cursor" is 2)"));
  CHECK_THAT(page(std::string(64, '[') + std::string(64, ']')), Catch::Contains("not an object"));
  CHECK_THAT(page(std::string(65, '[') + std::string(65, ']')), Catch::Contains("nested too deeply"));
}

TEST_CASE("lists of numbers keep their width in JSON", "[http]") {
  const std::string text =
      R"({"ttlMs":[1,"18446744073709551615"],"ended":[],"instances":[4294967295,2,3],)"
      R"("featureLevel":12,"sequences":["18446744073709551615"],"claims":[],"revision":4})";
  CHECK(read_and_write<schema::Leases::KeptAlive>(text) == text);
}

}  // namespace holdfast
