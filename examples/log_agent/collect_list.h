#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace log_agent {

/// One file to collect, and the topic its lines belong to.
struct Collected {
  std::string path;
  std::string topic;
  friend auto operator<=>(const Collected&, const Collected&) = default;
};

/// Reads the document behind /logagent/<ip>/collect, a JSON list: [{"path": "/var/log/app.log", "topic":
/// "app"}, ...] Returns: the list, sorted, each entry once; or what is wrong with the document.
std::expected<std::vector<Collected>, std::string> parse_collect_list(std::string_view document);

/// The list of a document on one line, for people. Without a document nothing is collected.
std::string describe_list(const std::optional<std::string>& document);

}  // namespace log_agent
