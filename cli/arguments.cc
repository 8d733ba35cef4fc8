#include "cli/arguments.h"

#include <charconv>
#include <utility>

#include "base/sizes.h"
#include "base/text.h"

namespace holdfast::cli {

namespace {

milliseconds read_duration(const std::string& name, const std::string& text, Zero zero) {
  const auto duration = parse_duration_or_seconds(text);
  if (!duration) refuse_word(name, text, "a duration such as 1500ms, 90, 1m30s or 1d");
  if (zero == Zero::kRefused && duration->count() == 0)
    refuse_word(name, text, "a duration greater than zero");
  return *duration;
}

Endpoint read_host_port(const std::string& name, const std::string& text) {
  const auto endpoint = parse_endpoint(PastedEndpoint(text).address);
  if (!endpoint || endpoint->port == 0 || endpoint->host.find_first_of("[] ") != std::string::npos)
    refuse_word(name, text, "HOST:PORT");
  return *endpoint;
}

/// Only the URL of a client's endpoint has a default port. A peer or an instance rarely listens on port 80.
Endpoint read_explicit_host_port(const std::string& name, const std::string& text) {
  const bool has_default_port = text.find(PastedEndpoint(text).address) == std::string::npos;
  if (has_default_port) refuse_word(name, text, "HOST:PORT");
  return read_host_port(name, text);
}

std::uint64_t read_number(const std::string& name, const std::string& text) {
  return parse_number(name, text);
}

std::uint64_t read_size(const std::string& name, const std::string& text) {
  if (const std::uint64_t size = parse_size(text).value_or(0); size > 0) return size;
  refuse_word(name, text, "a size greater than zero, such as 20MiB, 1.5Gi or 10GB");
}

/// An option whose one word `read(name, text)` turns into the target.
template <typename Target, typename Read>
CLI::Option* add_read(CLI::App& app, const std::string& name, Target& target, const std::string& description,
                      const char* type, Read read) {
  return app
      .add_option_function<std::string>(
          name,
          [&target, first = name.substr(0, name.find(',')), read](const std::string& text) {
            target = read(first, text);
          },
          description)
      ->type_name(type);
}

}  // namespace

void refuse_word(const std::string& name, const std::string& text, const std::string& expected) {
  throw CLI::ValidationError(name, "'" + abbreviated(text) + "' is not " + expected);
}

std::uint64_t parse_number(const std::string& name, const std::string& text, std::uint64_t most) {
  std::uint64_t number = 0;
  const auto [rest, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || rest != text.data() + text.size()) refuse_word(name, text, "a whole number");
  if (number > most) refuse_word(name, text, "a number from 0 to " + std::to_string(most));
  return number;
}

CLI::Option* add_duration(CLI::App& app, const std::string& name, milliseconds& target, Zero zero,
                          const std::string& description) {
  return add_read(
      app, name, target, description, "DURATION",
      [zero](const std::string& at, const std::string& text) { return read_duration(at, text, zero); });
}

CLI::Option* add_duration(CLI::App& app, const std::string& name, std::optional<milliseconds>& target,
                          Zero zero, const std::string& description) {
  return add_read(
      app, name, target, description, "DURATION",
      [zero](const std::string& at, const std::string& text) { return read_duration(at, text, zero); });
}

CLI::Option* add_number(CLI::App& app, const std::string& name, std::uint64_t& target,
                        const std::string& description) {
  return add_read(app, name, target, description, "NUMBER", read_number);
}

CLI::Option* add_number(CLI::App& app, const std::string& name, std::optional<std::uint64_t>& target,
                        const std::string& description) {
  return add_read(app, name, target, description, "NUMBER", read_number);
}

CLI::Option* add_size(CLI::App& app, const std::string& name, std::uint64_t& target,
                      const std::string& description) {
  return add_read(app, name, target, description, "SIZE", read_size);
}

CLI::Option* add_lease_id(CLI::App& app, const std::string& name, client::LeaseId& target,
                          const std::string& description) {
  return add_read(app, name, target, description, "LEASE",
                  [](const std::string& at, const std::string& text) {
                    const auto lease = client::parse_lease(text);
                    if (!lease || !*lease) refuse_word(at, text, "a lease ID (16 hexadecimal digits)");
                    return *lease;
                  });
}

CLI::Option* add_host_port(CLI::App& app, const std::string& name, Endpoint& target,
                           const std::string& description) {
  return add_read(app, name, target, description, "HOST:PORT", read_explicit_host_port);
}

CLI::Option* add_endpoints(CLI::App& app, const std::string& name, std::vector<std::string>& target,
                           const std::string& description) {
  return add_read(app, name, target, description, "HOST:PORT,...",
                  [](const std::string& at, const std::string& text) {
                    std::vector<std::string> endpoints = split_list(text);
                    for (const std::string& endpoint : endpoints) read_host_port(at, endpoint);
                    return endpoints;
                  });
}

CLI::Option* add_filter(CLI::App& app, const std::string& name, std::string& target,
                        const std::string& description) {
  return add_read(app, name, target, description, "TEXT", [](const std::string& at, const std::string& text) {
    if (text.empty()) throw CLI::ValidationError(at, "the value must not be empty");
    return text;
  });
}

CLI::Option* add_list(CLI::App& app, const std::string& name, std::vector<std::string>& target,
                      const std::string& description) {
  return app.add_option(name, target, description)->allow_extra_args(false)->type_name("TEXT");
}

CLI::Option* add_pairs(CLI::App& app, const std::string& name, std::map<std::string, std::string>& target,
                       const std::string& description) {
  return app
      .add_option_function<std::vector<std::string>>(
          name,
          [&target, name](const std::vector<std::string>& texts) {
            for (const std::string& text : texts) {
              const std::size_t equals = text.find('=');
              if (equals == std::string::npos || equals == 0) refuse_word(name, text, "KEY=VALUE");
              target[text.substr(0, equals)] = text.substr(equals + 1);
            }
          },
          description)
      ->allow_extra_args(false)
      ->type_name("KEY=VALUE");
}

}  // namespace holdfast::cli
