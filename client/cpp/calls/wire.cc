#include "client/cpp/calls/wire.h"

#include "base/right.h"

namespace holdfast::sdk {

Error unknown_call() {
  return {Errc::kNotEnabled, "the member's version does not support this request; upgrade the member", {}};
}

KeyRange KeyRange::of_key(std::string_view key) { return {std::string(key), std::string(key) + '\0'}; }

KeyRange KeyRange::of_prefix(std::string_view prefix) { return {std::string(prefix), end_of_prefix(prefix)}; }

void KeyRange::fill(schema::Config::Range0::Builder range) const {
  range.setBegin(as_data(begin));
  range.setEnd(as_data(end));
}

}  // namespace holdfast::sdk
