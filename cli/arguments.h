#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <utility>
#include "base/endpoint.h"
#include "base/text.h"
#include "holdfast/types.h"

/// How the words of a command line are read. What is wrong ends the reading with a CLI::ValidationError that
/// names the option, the text and what would be right.
namespace holdfast::cli {

using std::chrono::milliseconds;

[[noreturn]] void refuse_word(const std::string& name, const std::string& text, const std::string& expected);

/// Reads a whole number for the option `name`; a sign is refused (CLI11 would let -1 wrap around).
std::uint64_t parse_number(const std::string& name, const std::string& text, std::uint64_t most = UINT64_MAX);

enum class Zero { kAllowed, kRefused };
CLI::Option* add_duration(CLI::App& app, const std::string& name, milliseconds& target, Zero zero,
                          const std::string& description);
CLI::Option* add_duration(CLI::App& app, const std::string& name, std::optional<milliseconds>& target,
                          Zero zero, const std::string& description);
CLI::Option* add_number(CLI::App& app, const std::string& name, std::uint64_t& target,
                        const std::string& description);
CLI::Option* add_number(CLI::App& app, const std::string& name, std::optional<std::uint64_t>& target,
                        const std::string& description);
/// A positive number of bytes, with the units of holdfastd's options.
CLI::Option* add_size(CLI::App& app, const std::string& name, std::uint64_t& target,
                      const std::string& description);
CLI::Option* add_lease_id(CLI::App& app, const std::string& name, client::LeaseId& target,
                          const std::string& description);
CLI::Option* add_host_port(CLI::App& app, const std::string& name, Endpoint& target,
                           const std::string& description);
/// A comma-separated list of addresses, kept as they were pasted.
CLI::Option* add_endpoints(CLI::App& app, const std::string& name, std::vector<std::string>& target,
                           const std::string& description);
/// Rejects an empty value, so that an unset shell variable does not select everything.
CLI::Option* add_filter(CLI::App& app, const std::string& name, std::string& target,
                        const std::string& description);
/// May be given several times, each with one value.
CLI::Option* add_list(CLI::App& app, const std::string& name, std::vector<std::string>& target,
                      const std::string& description);
/// K=V, several times.
CLI::Option* add_pairs(CLI::App& app, const std::string& name, std::map<std::string, std::string>& target,
                       const std::string& description);

/// One of some words, each of which stands for a value.
template <typename Value>
CLI::Option* add_choice(CLI::App& app, const std::string& name, Value& target,
                        const std::vector<std::pair<std::string, Value>>& choices,
                        const std::string& description) {
  std::vector<std::string> words;
  for (const auto& choice : choices) words.push_back(choice.first);
  const auto read = [&target, name, choices, words](const std::string& text) {
    for (const auto& [word, value] : choices) {
      if (word != text) continue;
      target = value;
      return;
    }
    refuse_word(name.substr(name.find(',') + 1), text, "one of " + joined(words, ", "));
  };
  return app.add_option_function<std::string>(name, read, description)->type_name(joined(words, "|"));
}

}  // namespace holdfast::cli
