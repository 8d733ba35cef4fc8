#pragma once

#include <capnp/blob.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

/// Values from and for the fields of a message.
namespace holdfast {

/// Of a Text or Data field; valid as long as the message is.
std::string_view view_of(const auto& field) {
  return {reinterpret_cast<const char*>(field.begin()), field.size()};
}
std::string string_of(const auto& field) { return std::string(view_of(field)); }

// What a field is set from. Both borrow.
inline capnp::Text::Reader as_text(const std::string& text) { return {text.c_str(), text.size()}; }
inline capnp::Data::Reader as_data(std::string_view bytes) {
  return {reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size()};
}

/// A negative time is none.
inline std::uint64_t count_of(milliseconds time) {
  return time.count() < 0 ? 0 : static_cast<std::uint64_t>(time.count());
}
/// No number is too large for a time: it becomes the largest there is.
inline milliseconds time_of(std::uint64_t count) {
  constexpr auto kMost = static_cast<std::uint64_t>(milliseconds::max().count());
  return milliseconds(static_cast<milliseconds::rep>(count < kMost ? count : kMost));
}

/// Of Unix time, as the library has it.
inline std::uint64_t count_of(std::chrono::sys_time<milliseconds> time) {
  return count_of(time.time_since_epoch());
}

void write_texts(const std::vector<std::string>& texts, auto list) {
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, as_text(texts[i]));
}
std::vector<std::string> read_texts(auto list) {
  std::vector<std::string> texts;
  for (const auto text : list) texts.push_back(string_of(text));
  return texts;
}
/// Of structs with a key and a value.
void write_pairs(const std::map<std::string, std::string>& pairs, auto list) {
  unsigned next = 0;
  for (const auto& [key, value] : pairs) {
    auto pair = list[next++];
    pair.setKey(as_text(key));
    pair.setValue(as_text(value));
  }
}
std::map<std::string, std::string> read_pairs(auto list) {
  std::map<std::string, std::string> pairs;
  for (const auto pair : list) pairs.insert_or_assign(string_of(pair.getKey()), string_of(pair.getValue()));
  return pairs;
}

/// Ids are numbers in messages: of base/ids.h, or of the library's.
std::uint64_t number_of(const auto& id) {
  if constexpr (requires { id.value(); }) {
    return id.value();
  } else {
    return id.value;
  }
}

/// A number that the other side has and this one does not stays one that this one does not have.
template <typename Ours>
Ours enum_of(auto theirs) {
  const auto number = static_cast<unsigned>(theirs);
  return static_cast<Ours>(number > 0xff ? 0xff : number);
}

/// `reason`: the server's EndReason, or the library's. `out`: a message with the field `reason`.
void write_end_reason(const auto& reason, auto& out) {
  if (reason.empty()) return;
  auto to = out.initReason();
  to.setKind(static_cast<decltype(to.asReader().getKind())>(reason.kind));
  to.setText(as_text(reason.text));
}
template <typename Record>
Record read_end_reason(const auto& in) {
  if (!in.hasReason()) return {};
  return {enum_of<typename Record::Kind>(in.getReason().getKind()), string_of(in.getReason().getText())};
}

}  // namespace holdfast
