#include "cli/render/instance_cache.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <sstream>
#include <system_error>

#include "base/digest.h"
#include "base/limits.h"
#include "base/read_file.h"
#include "base/text.h"
#include "cli/command.h"
#include "cli/new_file.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

constexpr const char* kServiceNamesFile = "services";
constexpr const char* kKeyPositionFile = "keys.position";

}  // namespace

bool InstanceCache::is_usable() {
  if (directory_.empty()) return false;
  const bool exists = mkdir(directory_.c_str(), 0700) == 0 || errno == EEXIST;
  // The "." makes it fail for a regular file.
  if (exists && access((directory_ / ".").c_str(), R_OK | W_OK | X_OK) == 0) return true;
  const std::string reason = std::generic_category().message(errno);
  complain("cannot use the cache directory " + directory_.string() + ": " + reason +
           "; continuing without a cache (see --cache-dir and --no-cache)");
  directory_.clear();
  return false;
}

std::string InstanceCache::file_of(const std::string& service) {
  // A service's name can contain slashes, and can be too long for a file name.
  return is_usable() ? (directory_ / hex(Digest().add(service).value(), 16)).string() : "";
}

void InstanceCache::remove(const std::string& service) {
  if (const std::string file = file_of(service); !file.empty()) unlink(file.c_str());
}

std::set<std::string> InstanceCache::load_service_names() {
  std::set<std::string> names;
  if (!is_usable()) return names;
  const std::string text = read_file(directory_ / kServiceNamesFile, 64 * limits::kMiB).value_or("");
  for (std::string_view rest = text; rest.starts_with('"'); rest = trimmed(rest)) {
    auto name = take_quoted(rest);
    if (!name) break;
    if (!name->empty()) names.insert(*std::move(name));
  }
  return names;
}

void InstanceCache::save_service_names(const std::set<std::string>& names) {
  if (!is_usable()) return;
  std::string text;
  for (const std::string& name : names) text += in_quotes(name) + "\n";
  if (const auto saved = replace_file(directory_ / kServiceNamesFile, text); !saved)
    complain("cannot update the cache: " + saved.error().message);
}

InstanceCache::KeyPositions InstanceCache::load_key_positions() const {
  KeyPositions positions;
  if (directory_.empty()) return positions;
  std::istringstream text(read_file(directory_ / kKeyPositionFile, 64 * limits::kMiB).value_or(""));
  client::HistoryPosition position;
  for (std::string line; text >> position.revision >> position.epoch && std::getline(text, line);) {
    std::string_view rest = trimmed(line);
    if (!rest.starts_with('"')) break;
    if (auto folder = take_quoted(rest)) positions.emplace(*std::move(folder), position);
  }
  return positions;
}

void InstanceCache::save_key_positions(const KeyPositions& positions) {
  if (!is_usable()) return;
  std::string text;
  for (const auto& [folder, position] : positions)
    text += std::to_string(position.revision) + " " + std::to_string(position.epoch) + " " +
            in_quotes(folder) + "\n";
  if (const auto saved = replace_file(directory_ / kKeyPositionFile, text); !saved)
    complain("cannot update the cache: " + saved.error().message);
}

}  // namespace holdfast::cli
