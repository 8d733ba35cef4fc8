#include "cli/keys/json_file.h"

#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <system_error>
#include <utility>

#include "base/text.h"
#include "cli/input_file.h"
#include "cli/keys/json_cursor.h"
#include "cli/keys/key_output.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

class JsonFileReader {
 public:
  explicit JsonFileReader(std::string_view text) : json_(text) {}

  client::Result<KeySet> read() {
    auto done = json_.peek() == Type::kObject
                    ? json_.read_object([this](const std::string& name) { return read_field(name); })
                    : skip();
    if (done) done = json_.finish();
    if (!done) return tl::unexpected(done.error());
    if (!has_entries_) {
      return invalid(
          R"(has no list of keys; expected {"entries": [{"key": "color", "value": "blue"}]}, or )"
          R"(nested objects; for a top-level setting named "entries" or "prefix", use --format yaml)");
    }
    return std::move(keys_);
  }

 private:
  using Type = JsonCursor::Type;

  client::Result<void> read_field(const std::string& name) {
    if (name == "prefix" || name == "prefix_base64") return read_bytes_field(name, keys_.prefix);
    if (name == "entries" && json_.peek() == Type::kArray) {
      if (std::exchange(has_entries_, true)) return wrong("the field \"entries\" appears twice");
      return json_.read_array([this] { return read_entry(); });
    }
    if ((name == "cluster_id" || name == "epoch") && json_.peek() == Type::kString) {
      std::uint64_t& field = name == "epoch" ? keys_.epoch : keys_.cluster_id;
      return json_.read_string().map(
          [&field](const std::string& id) { field = std::strtoull(id.c_str(), nullptr, 16); });
    }
    if (name != "revision") return skip();
    return json_.skip().map([this](std::string_view text) {
      const char* const end = text.data() + text.size();
      if (std::from_chars(text.data(), end, keys_.revision).ptr != end) keys_.revision = 0;
    });
  }

  client::Result<void> read_entry() {
    is_in_entry_ = true;
    if (json_.peek() != Type::kObject) {
      if (auto skipped = skip(); !skipped) return skipped;
      return wrong(R"(expected an object such as {"key": "color", "value": "blue"})");
    }
    std::optional<std::string> key;
    std::optional<std::string> value;
    std::optional<std::uint64_t> flags;
    auto done = json_.read_object([&](const std::string& name) {
      if (name == "key" || name == "key_base64") return read_bytes_field(name, key);
      if (name == "value" || name == "value_base64") return read_bytes_field(name, value);
      if (name == "flags") return read_flags(flags.emplace());
      return skip();
    });
    if (!done) return done;
    if (!key || !value) return wrong(std::string("missing field \"") + (key ? "value" : "key") + "\"");
    if (auto fits = check_import_entry(keys_, *key, *value); !fits) return fits;
    const std::size_t count = keys_.values.size();
    const auto entry = keys_.values.try_emplace(keys_.values.end(), *std::move(key), *std::move(value));
    if (keys_.values.size() == count) return wrong(printable_excerpt(entry->first) + " appears twice");
    if (flags) keys_.flags.emplace(entry->first, *flags);
    is_in_entry_ = false;
    return {};
  }

  /// Accepts a decimal number with or without quotes.
  client::Result<void> read_flags(std::uint64_t& flags) {
    const bool is_quoted = json_.peek() == Type::kString;
    const auto text = json_.skip();
    if (!text) return tl::unexpected(text.error());
    const std::string_view digits = is_quoted ? text->substr(1, text->size() - 2) : *text;
    const char* const end = digits.data() + digits.size();
    const auto parsed = std::from_chars(digits.data(), end, flags);
    if (parsed.ec == std::errc() && parsed.ptr == end) return {};
    return wrong("the field \"flags\" must be an integer from 0 to 18446744073709551615");
  }

  /// Reads a field that set_bytes() wrote. If both forms of the field exist, the plain form is used.
  client::Result<void> read_bytes_field(const std::string& name, std::optional<std::string>& bytes) {
    const bool is_base64 = name.ends_with("_base64");
    if (is_base64 && bytes) return skip();
    const auto wrong_field = [&](const std::string& what) {
      return wrong("the field \"" + name + "\" is " + what);
    };
    const Type type = json_.peek();
    if (type == Type::kObject) return wrong_field("an object, but must be a string");
    if (type == Type::kArray) return wrong_field("an array, but must be a string");
    if (type == Type::kOther) {
      const auto text = json_.skip();
      if (!text) return tl::unexpected(text.error());
      return wrong_field(abbreviated(*text) + ", but must be a quoted string");
    }
    auto text = json_.read_string();
    if (!text) return tl::unexpected(text.error());
    if (!is_base64) {
      bytes = *std::move(text);
    } else if (!read_base64(*text, bytes.emplace())) {
      return wrong_field("not valid base64");
    }
    return {};
  }

  client::Result<void> skip() {
    return json_.skip().map([](std::string_view) {});
  }

  tl::unexpected<client::Error> wrong(const std::string& what) const {
    if (!is_in_entry_) return invalid("cannot be used: " + what);
    return invalid("has an error in entry " + std::to_string(keys_.values.size() + 1) + ": " + what);
  }

  JsonCursor json_;
  KeySet keys_;
  bool has_entries_ = false;
  bool is_in_entry_ = false;
};

}  // namespace

std::string to_json_file(const KeySet& keys) {
  Json head;
  set_bytes(head, "prefix", *keys.prefix);
  head["revision"] = keys.revision;
  if (keys.cluster_id != 0) head["cluster_id"] = id_text(keys.cluster_id);
  if (keys.epoch != 0) head["epoch"] = id_text(keys.epoch);
  std::string text = head.dump();
  text.back() = ',';  // instead of the closing brace
  text += "\"entries\":[";
  const char* separator = "\n";
  for (const auto& [key, value] : keys.values) {
    Json entry;
    set_bytes(entry, "key", key);
    set_bytes(entry, "value", value);
    if (const auto flags = keys.flags.find(key); flags != keys.flags.end())
      entry["flags"] = std::to_string(flags->second);
    text += separator + entry.dump();
    separator = ",\n";
  }
  return text + "\n]}\n";
}

JsonContent classify_json(std::string_view text) {
  JsonCursor json(text);
  if (json.peek() != JsonCursor::Type::kObject) return JsonContent::kOther;
  bool is_export = false;
  const auto valid = json.read_object([&](const std::string& name) -> client::Result<void> {
    is_export = name == "entries" || name == "prefix" || name == "prefix_base64";
    if (is_export) return tl::unexpected(client::Error{});  // stops reading
    return json.skip().map([](std::string_view) {});
  });
  if (is_export) return JsonContent::kExport;
  return valid && json.finish() ? JsonContent::kDocument : JsonContent::kOther;
}

client::Result<KeySet> parse_json_file(std::string_view text) { return JsonFileReader(text).read(); }

}  // namespace holdfast::cli
