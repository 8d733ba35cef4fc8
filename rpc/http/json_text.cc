#include "rpc/http/json_text.h"

#include <cstddef>
#include <string>

namespace holdfast::rpc::http {
namespace {

using Json = nlohmann::json;

// Transactions in each other take four levels each.
constexpr int kDeepest = 64;
// More than the largest transaction has. One may take some 80 bytes, whatever it takes in the text.
constexpr std::size_t kMostValues = 300'000;

struct TooMuch {
  const char* what;
};

}  // namespace

Result<Json> parse_json(std::string_view text) {
  std::size_t values = 0;
  const auto is_bounded = [&values](int depth, Json::parse_event_t, const Json&) {
    if (depth > kDeepest) throw TooMuch{"nested too deeply"};
    if (++values > kMostValues) throw TooMuch{"too many values"};
    return true;
  };
  try {
    return Json::parse(text, is_bounded);
  } catch (const TooMuch& bound) {
    return fail(Errc::kInvalidArgument, bound.what);
  } catch (const Json::exception& error) {
    if (text.find('\0') != std::string_view::npos) return fail(Errc::kInvalidArgument, "not UTF-8");
    std::string_view what = error.what();  // "[json.exception.parse_error.101] parse error at line .."
    what = what.substr(0, what.find("; last read"));  // which may be a password
    const std::size_t id = what.find("] ");
    return fail(Errc::kInvalidArgument,
                std::string(id == std::string_view::npos ? what : what.substr(id + 2)));
  }
}

}  // namespace holdfast::rpc::http
