#include "client/calls/wire.h"

namespace holdfast::sdk {

Error unknown_call() {
  return {Errc::kNotEnabled, "the member's version does not know this call; upgrade it", {}};
}

KeyRange KeyRange::of_key(std::string_view key) { return {std::string(key), std::string(key) + '\0'}; }

KeyRange KeyRange::of_prefix(std::string_view prefix) {
  // The first key behind all that begin with the prefix: its last byte that can grow, grown.
  std::string end(prefix);
  while (!end.empty() && static_cast<unsigned char>(end.back()) == 0xff) {
    end.pop_back();
  }
  if (!end.empty()) {
    end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  }
  return {std::string(prefix), end};
}

void KeyRange::fill(schema::Config::Range0::Builder range) const {
  range.setBegin(as_data(begin));
  range.setEnd(as_data(end));
}

}  // namespace holdfast::sdk
