#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "holdfast/types.h"

/// What commands say on standard output: for people, or as JSON for programs. A command says it where it is
/// made; here is what several of them share.
namespace holdfast::cli {

enum class Format { kText, kJson };
/// By their numbers in a terminal's escape sequences.
enum class Colour { kBold = 1, kRed = 31, kGreen = 32 };

/// The file name that stands for standard output.
constexpr const char* kStandardOutput = "-";

/// How often a command that has nothing to print asks Output::has_reader().
constexpr std::chrono::milliseconds kReaderCheck{200};

/// Scripts read it: a name is never changed, removed or given another meaning. Names keep the order in which
/// they were set.
using Json = nlohmann::ordered_json;

/// Each call writes its lines and flushes them, so that a watcher's reader sees an event when it happens.
class Output {
 public:
  explicit Output(Format format) : format_(format) {}

  Format format() const { return format_; }
  /// False once something could not be written.
  bool is_complete() const { return complete_; }
  /// False also when the program at the other end of a pipe has ended, before anything more is written.
  bool has_reader() const;
  /// Standard output has something else: lines go to stderr from here on.
  void go_to_stderr() { stream_ = stderr; }
  bool is_terminal() const;
  /// In colour on a terminal, unless NO_COLOR is set or TERM is "dumb".
  std::string painted(std::string_view text, Colour colour) const;
  /// Bytes as they are. Returns: is_complete().
  bool write(std::string_view bytes);
  /// Writes what the one of the two functions returns that the format asks for: whole lines, or one object.
  template <typename ToText, typename ToJson>
  void show(const ToText& as_text, const ToJson& as_json) {
    format_ == Format::kText ? write(as_text()) : write(line_of(as_json()));
  }

 private:
  static std::string line_of(const Json& json);

  Format format_;
  std::FILE* stream_ = stdout;
  bool complete_ = true;
};

/// Sets object[name] to the bytes, or object[name + "_base64"] if they are not UTF-8.
void set_bytes(Json& object, const std::string& name, const std::string& bytes);
/// Unix time in seconds, with milliseconds; null: not known.
Json time_json(std::chrono::sys_time<std::chrono::milliseconds> time);
/// A list of what `make` returns for each.
template <typename List, typename Make>
Json list_json(const List& list, const Make& make) {
  Json json = Json::array();
  for (const auto& one : list) json.push_back(make(one));
  return json;
}

/// 16 hexadecimal digits.
std::string id_text(std::uint64_t id);
/// The same; "" for none.
std::string lease_text(client::LeaseId lease);
std::string or_dash(std::string text);
/// "1 lease", "2 leases".
std::string quantity_text(std::uint64_t count, const std::string& noun);
/// To a precision that people want: "9.4s", "75s", "12m", "3h", "12d".
std::string about(std::chrono::milliseconds duration);
/// To a precision that people want: "512 B", "9.4 MiB", "120 GiB".
std::string size_text(std::uint64_t bytes);

}  // namespace holdfast::cli
