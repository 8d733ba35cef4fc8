#include "rpc/protocols/http/json_text.h"

#include <cstddef>
#include <string>

#include "base/text.h"

namespace holdfast::rpc::http {
namespace {

using Json = nlohmann::json;

// Transactions in each other take four levels each.
constexpr int kMaxDepth = 64;
// More than the largest transaction has. One may take some 80 bytes, whatever it takes in the text.
constexpr std::size_t kMostValues = 300'000;

}  // namespace

// The parser's own callback cannot do this job: with a callback, closing an object scans its whole parent.
Result<void> check_json_limits(std::string_view text) {
  int depth = 0;
  std::size_t values = 0;
  bool is_in_string = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (is_in_string) {
      if (c == '\\') ++at;
      is_in_string = c != '"';
    } else if (c == '"') {
      is_in_string = true;
    } else if (c == ']' || c == '}') {
      --depth;
    } else if (c == '[' || c == '{' || c == ',' || c == ':') {  // a value or a field's name follows each
      if ((c == '[' || c == '{') && ++depth > kMaxDepth) {
        return fail(Errc::kInvalidArgument,
                    "more than " + std::to_string(kMaxDepth) + " levels: nested too deeply");
      }
      if (++values > kMostValues) {
        return fail(Errc::kInvalidArgument,
                    "too many values: at most " + std::to_string(kMostValues) + " are accepted");
      }
    }
  }
  return {};
}

Result<Json> parse_json(std::string_view text) {
  if (auto checked = check_json_limits(text); !checked) return fail(checked.error());
  try {
    return Json::parse(text);
  } catch (const Json::exception& error) {
    if (text.find('\0') != std::string_view::npos) return fail(Errc::kInvalidArgument, "not UTF-8");
    std::string_view what = error.what();  // "[json.exception.parse_error.101] parse error at line .."
    what = what.substr(0, what.find("; last read"));  // which may be a password
    const std::size_t id = what.find("] ");
    return fail(Errc::kInvalidArgument,
                abbreviated(id == std::string_view::npos ? what : what.substr(id + 2), 256));
  }
}

}  // namespace holdfast::rpc::http
