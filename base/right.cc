#include "base/right.h"

#include <algorithm>
#include <array>
#include <vector>

#include "base/text.h"

namespace holdfast {

namespace {

constexpr std::array<std::string_view, 3> kAccessNames = {"read", "write", "administer"};  // by their bits
constexpr std::array<std::string_view, 3> kKindNames = {"key", "service", "lock"};

Result<Right> parse_scope(std::string_view scope) {
  if (scope == "cluster") return Right{Right::Kind::kCluster};
  const std::size_t after_colon = scope.find(':') + 1;
  const std::string_view word = scope.substr(0, after_colon);
  const std::string rest(scope.substr(after_colon));
  for (std::size_t number = 0; number < kKindNames.size(); ++number) {
    const auto kind = static_cast<Right::Kind>(number);
    const std::string name(kKindNames[number]);
    const std::size_t dots = rest.find("..");
    if (word == name + "s:") return Right{kind, 0, rest, end_of_prefix(rest)};
    if (word == name + ":" && !rest.empty()) return Right{kind, 0, rest, rest + '\0'};
    if (word == name + "-range:" && dots != std::string::npos)
      return Right{kind, 0, rest.substr(0, dots), rest.substr(dots + 2)};
  }
  return fail(
      Errc::kInvalidArgument,
      "'" + std::string(scope) + "' is not keys:PREFIX, services:PREFIX, locks:PREFIX, key:NAME or cluster");
}

}  // namespace

std::string end_of_prefix(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && static_cast<unsigned char>(end.back()) == 0xff) end.pop_back();
  if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

Result<Right> parse_right(std::string_view access, std::string_view scope) {
  unsigned bits = 0;
  for (const std::string& word :
       split_list(access == "readwrite" ? "read,write" : access)) {  // etcdctl's word
    const auto* const found = std::find(kAccessNames.begin(), kAccessNames.end(), word);
    if (found == kAccessNames.end())
      return fail(Errc::kInvalidArgument, "'" + word + "' is not read, write or administer");
    bits |= 1U << (found - kAccessNames.begin());
  }
  auto right = parse_scope(scope);
  if (right) right->access = bits;
  return right;
}

std::string scope_text(Right::Kind kind, const std::string& begin, const std::string& end) {
  if (kind >= Right::Kind::kCluster) return "cluster";
  const std::string name(kKindNames[static_cast<std::size_t>(kind)]);
  if (end == begin + '\0') return name + ":" + begin;
  if (end == end_of_prefix(begin)) return name + "s:" + begin;
  return name + "-range:" + begin + ".." + end;
}

std::string right_text(const Right& right) {
  std::vector<std::string> words;
  for (std::size_t bit = 0; bit < kAccessNames.size(); ++bit) {
    if ((right.access >> bit & 1U) != 0) words.emplace_back(kAccessNames[bit]);
  }
  return joined(words, ",") + " " + scope_text(right.kind, right.begin, right.end);
}

}  // namespace holdfast
