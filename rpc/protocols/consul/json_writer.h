#pragma once

#include <concepts>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/json_string.h"

namespace holdfast::rpc::consul {

inline void write_value(std::string_view text, std::string& out) { write_json_string(text, out); }

template <std::integral Number>
void write_value(Number number, std::string& out) {
  if constexpr (std::same_as<Number, bool>) {
    out += number ? "true" : "false";
  } else {
    out += std::to_string(number);
  }
}

inline void write_value(const std::vector<std::string>& texts, std::string& out) {
  out += '[';
  for (const std::string& text : texts) {
    if (&text != texts.data()) out += ',';
    write_value(text, out);
  }
  out += ']';
}

/// Appends a JSON object, which ends when the writer is destroyed.
class ObjectWriter {
 public:
  explicit ObjectWriter(std::string& out) : out_(out) { out_ += '{'; }
  ~ObjectWriter() { out_ += '}'; }
  ObjectWriter(const ObjectWriter&) = delete;
  ObjectWriter& operator=(const ObjectWriter&) = delete;

  /// Starts a field. The caller appends its value to the result.
  std::string& field(std::string_view name) {
    if (out_.back() != '{') out_ += ',';
    write_value(name, out_);
    return out_ += ':';
  }

  ObjectWriter& add(std::string_view name, const auto& value) {
    write_value(value, field(name));
    return *this;
  }

  ObjectWriter& add(std::string_view name, const std::map<std::string, std::string>& pairs) {
    ObjectWriter object(field(name));
    for (const auto& [key, value] : pairs) object.add(key, value);
    return *this;
  }

 private:
  std::string& out_;
};

/// Appends a comma unless `out` ends with the start of a list or an object.
inline std::string& next_item(std::string& out) {
  if (out.back() != '[' && out.back() != '{') out += ',';
  return out;
}

}  // namespace holdfast::rpc::consul
