#include "cli/command.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <utility>

#include "base/text.h"
#include "cli/quoted_text.h"
#include "cli/tls_options.h"

namespace holdfast::cli {

using client::Errc;

namespace {

client::Options settings_of(const Options& options) {
  client::Options settings;
  settings.endpoints = options.endpoints;
  settings.random_first_endpoint = false;
  settings.call_timeout = options.timeout;
  // Ends before the call does, so that the call can tell what became of it.
  settings.connect_timeout =
      std::clamp<milliseconds>(options.timeout * 3 / 4, milliseconds(1), std::chrono::seconds(1));
  settings.tls = options.tls;
  settings.credentials = options.credentials;
  settings.discover_members = !options.no_discovery;
  settings.on_warning = [](const std::string&) {};  // each command reports its own failures
  return settings;
}

}  // namespace

client::Client Context::connect() const {
  client::Options settings = settings_of(options);
  settings.session_ttl = milliseconds(0);
  return client::Client(std::move(settings));
}

client::Client Context::connect_for_many() const {
  client::Options settings = settings_of(options);
  if (!options.has_timeout) settings.call_timeout = std::chrono::minutes(1);
  return client::Client(std::move(settings));
}

client::Client Context::connect_for_watch() const {
  client::Options settings = settings_of(options);
  settings.on_warning = complain;
  return client::Client(std::move(settings));
}

bool Context::awaits_rotation(const client::Error& error) const {
  return (error.code == Errc::kInvalidToken && !options.credentials.token_file.empty()) ||
         (error.code == Errc::kWrongPassword && !options.credentials.password_file.empty());
}

std::vector<std::pair<std::string, std::string>> Context::exports() const {
  std::string endpoints;
  for (const std::string& endpoint : options.endpoints)
    endpoints += (endpoints.empty() ? "" : ",") + endpoint;
  auto variables = tls_variables(options.tls);
  variables.emplace_back("HOLDFAST_ENDPOINTS", std::move(endpoints));
  variables.emplace_back("HOLDFAST_NO_DISCOVERY", options.no_discovery ? "true" : "");
  // Files, never what they have.
  const auto absolute = [](const std::string& path) {
    return path.empty() || path == "-" ? "" : std::filesystem::absolute(path).string();
  };
  variables.insert(variables.end(), {{"HOLDFAST_USER", options.user},
                                     {"HOLDFAST_PASSWORD_FILE", absolute(options.password_file)},
                                     {"HOLDFAST_TOKEN_FILE", absolute(options.token_file)}});
  // An empty one stands for an option that is not given: needed only to overrule what COMMAND would inherit.
  std::erase_if(variables, [](const auto& variable) {
    return variable.second.empty() && std::getenv(variable.first.c_str()) == nullptr;
  });
  return variables;
}

void complain(const std::string& message) {
  // Messages of members and files name what users wrote.
  const std::string line = "holdfast: " + one_line(message) + "\n";
  std::fwrite(line.data(), 1, line.size(), stderr);
}

int wrong_usage(const std::string& message) {
  complain(message);
  return kUsage;
}

bool is_interactive() { return isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1; }

bool confirm(const std::string& question) {
  std::cerr << "holdfast: " << question << " [y/N] ";
  std::string line;
  std::getline(std::cin, line);
  const std::string answer = CLI::detail::to_lower(std::string(trimmed(line)));
  return answer == "y" || answer == "yes";
}

int fail(const client::Error& error) {
  const std::string message = error.message.empty() ? std::string(name_of(error.code)) : error.message;
  switch (error.code) {
    case Errc::kUnknown:
      complain(message + " (outcome unknown)");
      return kUnavailable;
    case Errc::kUnavailable:
    case Errc::kOverloaded:
    case Errc::kDiskFull:
    case Errc::kInternal:
      complain(message);
      return kUnavailable;
    default:
      complain(message);
      return kRefused;
  }
}

}  // namespace holdfast::cli
