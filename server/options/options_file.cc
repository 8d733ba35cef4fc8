#include "server/options/options_file.h"

#include <toml++/toml.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <system_error>

#include "base/read_file.h"
#include "base/text.h"
#include "base/unicode.h"
#include "server/options/hints.h"
#include "server/options/option_values.h"

namespace holdfast::server {

namespace {

std::optional<std::string> to_text(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* boolean = node.as_boolean()) return boolean->get() ? "true" : "false";
  std::vector<std::string> parts;
  if (const auto* array = node.as_array()) {
    for (const toml::node& element : *array) {
      if (!element.is_string()) return std::nullopt;
      parts.push_back(element.as_string()->get());
    }
    return joined(parts, ",");
  }
  if (const auto* table = node.as_table()) {
    for (const auto& [key, value] : *table) {
      if (!value.is_string()) return std::nullopt;
      parts.push_back(std::string(key.str()) + "=" + value.as_string()->get());
    }
    return joined(parts, ",");
  }
  return std::nullopt;
}

/// Errors: kInvalidArgument.
Result<std::string> read(const std::string& path) {
  const auto unusable = [&path](const std::string& why) {
    return fail(Errc::kInvalidArgument, "options file " + path + " " + why);
  };
  auto content = read_file(path, kMaxConfigFileBytes);
  if (content) {
    auto text = decode_text_file(*std::move(content));
    if (!text) return unusable(text.error().message);
    if (const auto checked = check_toml_nesting(*text); !checked) return unusable(checked.error().message);
    return text;
  }
  if (content.error() == ENOENT) return unusable("does not exist");
  if (content.error() == EFBIG) {
    return unusable("is larger than " + std::to_string(kMaxConfigFileBytes >> 20U) +
                    " MiB, the limit for a configuration file; check the path");
  }
  return unusable("cannot be read: " + std::system_category().message(content.error()));
}

std::string option_of(const toml::key& key) {
  std::string name(key.str());
  std::replace(name.begin(), name.end(), '_', '-');
  return name;
}

const OptionValue* find_option(const std::string& name) {
  const auto& all = option_values();
  const auto found =
      std::find_if(all.begin(), all.end(), [&](const OptionValue& option) { return option.name == name; });
  return found == all.end() ? nullptr : &*found;
}

/// Finds an option that was written below the [cluster] header, where TOML makes it part of the table.
/// A member may have the name of an option, such as "ui", unless the value of that option is an address too.
std::optional<std::string> find_misplaced_option(const toml::table& file) {
  const toml::table* cluster = file["cluster"].as_table();
  if (!cluster) return std::nullopt;
  for (const auto& [key, value] : *cluster) {
    const OptionValue* option = find_option(option_of(key));
    if (!option) continue;
    const bool is_address = value.is_string() && parse_cluster("n=" + value.as_string()->get()).has_value();
    if (!is_address || option->placeholder.find(":PORT") != std::string::npos) return std::string(key.str());
  }
  return std::nullopt;
}

}  // namespace

Result<std::map<std::string, std::string>> read_options_file(const std::string& path) {
  const auto content = read(path);
  if (!content) return fail(content.error());
  std::map<std::string, std::string> options;
  try {
    const toml::table table = toml::parse(*content, path);
    if (const auto misplaced = find_misplaced_option(table)) {
      return fail(Errc::kInvalidArgument,
                  "options file " + path + ": " + *misplaced +
                      " is inside the [cluster] table; move it above the [cluster] line, or, if it is the "
                      "name of a member, write cluster = [\"NAME=HOST:PORT\", ...]");
    }
    for (const auto& [key, value] : table) {
      const std::string name = option_of(key);
      const OptionValue* option = find_option(name);
      if (!option) {
        return fail(Errc::kInvalidArgument,
                    "options file " + path + ": " + unknown_option(std::string(key.str()), ""));
      }
      auto text = to_text(value);
      const bool is_list = value.is_array() || value.is_table();
      if (!text || (is_list && !option->placeholder.ends_with(",...")) ||
          (value.is_boolean() && !option->placeholder.empty() && option->placeholder != kOptionalName)) {
        return fail(Errc::kInvalidArgument,
                    "options file " + path + ": " + std::string(key.str()) + " must be a quoted string");
      }
      options[name] = *std::move(text);
    }
  } catch (const toml::parse_error& error) {
    return fail(Errc::kInvalidArgument, "options file " + path + ", line " +
                                            std::to_string(error.source().begin.line) + ": " +
                                            abbreviated(error.description(), 256));
  }
  return options;
}

std::optional<std::string> find_in_options_file(const std::string& path, const std::string& option) {
  // The file has been read once already. Opening a FIFO again would wait for another writer.
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return std::nullopt;
  const auto content = read(path);
  if (!content) return std::nullopt;
  try {
    for (const auto& [key, value] : toml::parse(*content)) {
      if (option_of(key) == option) return to_text(value);
    }
  } catch (const toml::parse_error&) {
    // The parser says what is wrong with it.
  }
  return std::nullopt;
}

}  // namespace holdfast::server
