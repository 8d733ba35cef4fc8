#pragma once

#include <capnp/dynamic.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "rpc/protocols/http/v1/json_layout.h"

/// Cap'n Proto's values as JSON, by their schema alone: docs/reference/http.md has the rules. Cap'n Proto's
/// own codec names no field in its errors, rounds numbers above 2^53, and takes the halves of a UTF-16 pair
/// for two characters.
namespace holdfast::rpc::http {

/// Numbers below this are the same in every language, also where all numbers are floating-point. Larger ones
/// are written as strings.
constexpr std::uint64_t kLeastNumberAsText = std::uint64_t{1} << 53U;

/// Fills `out`, which is empty, from a JSON object; an empty text is one without fields.
/// Errors: kInvalidArgument, with the field.
Result<void> read_json(std::string_view text, const StructLayout& layout, capnp::AnyStruct::Builder out);
Result<void> read_json(std::string_view text, capnp::DynamicStruct::Builder out);

/// Writes a value in parts, so that a large value does not block the loop. Capabilities are left out.
class JsonWriter {
 public:
  /// Writes a struct. Its message must outlive the writer.
  JsonWriter(capnp::AnyStruct::Reader value, const StructLayout& layout)
      : root_(value), root_layout_(&layout) {}
  /// Writes the value of one field of `parent`.
  JsonWriter(capnp::AnyStruct::Reader parent, const FieldLayout& field)
      : root_(parent), root_field_(&field) {}

  /// Appends until `out` has grown by at least `bytes`. Returns true if the value is complete.
  bool write(std::string& out, std::size_t bytes = SIZE_MAX);

 private:
  /// A struct or a list that is being written.
  struct Level {
    const StructLayout* layout = nullptr;  ///< null for a list
    capnp::AnyStruct::Reader fields = {};
    const ValueLayout* element = nullptr;
    capnp::List<capnp::AnyStruct>::Reader elements = {};
    unsigned next = 0;
    bool has_written = false;
  };

  /// Writes a plain value, or opens a level.
  void begin_value(capnp::AnyStruct::Reader parent, const ValueLayout& layout, std::string& out);
  void begin_struct(capnp::AnyStruct::Reader value, const StructLayout& layout, std::string& out);
  /// Both begin the next item of the innermost level, or close that level.
  void next_field(std::string& out);
  void next_element(std::string& out);

  capnp::AnyStruct::Reader root_;
  // One of these two is set until the first write.
  const StructLayout* root_layout_ = nullptr;
  const FieldLayout* root_field_ = nullptr;
  std::vector<Level> levels_;
};

/// Appends the complete value.
void write_json(capnp::DynamicStruct::Reader value, std::string& out);

/// {"code":"lease_not_found","message":".."}, with "revision" and "reason" if they are set.
void write_json(const Error& error, std::string& out);

}  // namespace holdfast::rpc::http
