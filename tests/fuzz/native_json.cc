#include "rpc/protocols/http/v1/native_json.h"

#include <capnp/message.h>

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/text.h"
#include "rpc/protocols/http/json_text.h"
#include "rpc/protocols/http/v1/native_methods.h"
#include "tests/fuzz/targets.h"

namespace holdfast::fuzz {
namespace {

using rpc::http::StructLayout;
using rpc::http::ValueKind;

/// The parameters and the responses of all methods, without duplicates and in a stable order.
std::vector<const StructLayout*> method_layouts() {
  std::vector<const StructLayout*> layouts;
  std::set<const StructLayout*> seen;
  for (const auto& [path, method] : rpc::http::native_methods()) {
    for (const StructLayout* const layout : {method.params_layout, method.ok_layout}) {
      if (seen.insert(layout).second) layouts.push_back(layout);
    }
  }
  return layouts;
}

/// Returns: nullopt if the reader rejects the text.
std::optional<std::string> rewritten(std::string_view text, const StructLayout& layout,
                                     std::size_t slice_bytes) {
  capnp::MallocMessageBuilder message(16);
  const auto value = layout.init(message.getRoot<capnp::AnyPointer>());
  if (!rpc::http::read_json(text, layout, value)) return std::nullopt;
  rpc::http::JsonWriter writer(value.asReader(), layout);
  std::string out;
  for (bool is_complete = false; !is_complete;) is_complete = writer.write(out, slice_bytes);
  return out;
}

std::string sample_object(const StructLayout& layout, int depth);

std::string sample_value(const rpc::http::ValueLayout& layout, int depth) {
  switch (layout.kind) {
    case ValueKind::kBool:
      return "true";
    case ValueKind::kUnsigned:
      return std::to_string(UINT64_MAX >> (64 - layout.slot.bits));
    case ValueKind::kEnum:
      return '"' + std::string(layout.enumerants.back()) + '"';
    case ValueKind::kText:
      return R"("a\n\u00e9")";
    case ValueKind::kData:
      return R"({"base64":"/wA="})";
    case ValueKind::kStruct:
      return sample_object(*layout.structure, depth + 1);
    case ValueKind::kList:
      break;
  }
  return depth > 2 ? "[]" : '[' + sample_value(*layout.element, depth) + ']';
}

/// An object with all fields, and with the first member of its union.
std::string sample_object(const StructLayout& layout, int depth) {
  std::string members;
  for (const auto& field : layout.fields) {
    if (field.discriminant.value_or(0) == 0) members += field.label + sample_value(field.value, depth);
  }
  return members.empty() ? "{}" : '{' + members.substr(1) + '}';
}

}  // namespace

void native_json(std::string_view bytes) {
  static const std::vector<const StructLayout*> layouts = method_layouts();
  const bool is_json = trimmed(bytes).empty() || rpc::http::parse_json(bytes).has_value();
  if (!is_json) {
    INVARIANT(!rewritten(bytes, *layouts[bytes.size() % layouts.size()], SIZE_MAX), "only JSON is accepted");
    return;
  }
  for (const StructLayout* const layout : layouts) {
    const auto written = rewritten(bytes, *layout, SIZE_MAX);
    // The writer adds the omitted fields, which can exceed the limits of a request.
    if (!written || !rpc::http::check_json_limits(*written)) continue;
    INVARIANT(rewritten(*written, *layout, 1) == written, "a written value is read back unchanged");
  }
}

std::vector<std::string> native_json_seeds() {
  std::vector<std::string> seeds = {R"({"get":{"range":{"prefix":"a"},"limit":"1","limit":null}})",
                                    R"({"delete":{"range":{"key":"\ud83d\ude00"},"expected":-0}})"};
  for (const StructLayout* const layout : method_layouts()) {
    seeds.push_back(sample_object(*layout, 0));
    INVARIANT(rewritten(seeds.back(), *layout, SIZE_MAX).has_value(),
              "an object with all fields is accepted");
  }
  return seeds;
}

}  // namespace holdfast::fuzz
