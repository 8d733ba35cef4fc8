#include "cli/output.h"

#include <unistd.h>

#include <array>
#include <utility>

#include <poll.h>
#include <cstdlib>
#include "base/text.h"
#include "base/unicode.h"

namespace holdfast::cli {

std::string Output::line_of(const Json& json) {
  // Names are not checked as keys and values are: what is not UTF-8 in them is replaced.
  return json.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

bool Output::is_terminal() const { return isatty(fileno(stream_)) == 1; }

bool Output::has_reader() const {
  pollfd stream{fileno(stream_), 0, 0};
  return complete_ && poll(&stream, 1, 0) <= 0;
}

std::string Output::painted(std::string_view text, Colour colour) const {
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);
    return std::string_view(value == nullptr ? "" : value);
  };
  if (!is_terminal() || !variable("NO_COLOR").empty() || variable("TERM") == "dumb") return std::string(text);
  return "\033[" + std::to_string(static_cast<int>(colour)) + "m" + std::string(text) + "\033[0m";
}

bool Output::write(std::string_view bytes) {
  const bool written = std::fwrite(bytes.data(), 1, bytes.size(), stream_) == bytes.size();
  if (std::fflush(stream_) != 0 || !written) complete_ = false;
  return complete_;
}

void set_bytes(Json& object, const std::string& name, const std::string& bytes) {
  if (is_utf8(bytes)) {
    object[name] = bytes;
  } else {
    std::string encoded;
    write_base64(bytes, encoded);
    object[name + "_base64"] = std::move(encoded);
  }
}

Json time_json(std::chrono::sys_time<std::chrono::milliseconds> time) {
  const auto count = time.time_since_epoch().count();
  return count == 0 ? Json() : Json(static_cast<double>(count) / 1000);
}

std::string id_text(std::uint64_t id) { return hex(id, 16); }

std::string lease_text(client::LeaseId lease) { return lease ? id_text(lease.value) : ""; }

std::string or_dash(std::string text) { return text.empty() ? "-" : text; }

std::string quantity_text(std::uint64_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

std::string about(std::chrono::milliseconds duration) {
  const auto count = duration.count();
  if (count < 10'000) return std::to_string(count / 1000) + "." + std::to_string(count / 100 % 10) + "s";
  if (count < 120'000) return std::to_string(count / 1000) + "s";
  if (count < 7'200'000) return std::to_string(count / 60'000) + "m";
  if (count < 3 * 86'400'000) return std::to_string(count / 3'600'000) + "h";
  return std::to_string(count / 86'400'000) + "d";
}

std::string size_text(std::uint64_t bytes) {
  constexpr std::array<std::string_view, 5> kSizeUnits = {"B", "KiB", "MiB", "GiB", "TiB"};
  std::size_t unit = 0;
  std::uint64_t tenths = bytes * 10;  // of the unit
  for (; tenths >= 10'240 && unit + 1 < kSizeUnits.size(); ++unit) tenths /= 1024;
  const bool exact = tenths >= 1'000 || tenths % 10 == 0;
  return std::to_string(tenths / 10) + (exact ? "" : "." + std::to_string(tenths % 10)) + " " +
         std::string(kSizeUnits[unit]);
}

}  // namespace holdfast::cli
