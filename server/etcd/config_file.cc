#include "server/etcd/config_file.h"

#include <yaml.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/letter_case.h"
#include "base/read_file.h"
#include "base/text.h"
#include "base/unicode.h"

namespace holdfast::server::etcd_mode {

namespace {

// libyaml needs quadratic time for some inputs. etcd's sample file, with all its comments, has about 4 KiB.
constexpr std::size_t kMaxYamlBytes = std::size_t{32} * 1024;

constexpr std::string_view kClientSection = "client-transport-security";
constexpr std::string_view kPeerSection = "peer-transport-security";

/// A key of the two sections, and its flag in each of them. etcd ignores these flags as top-level keys.
struct SecurityKey {
  std::string_view key, client_flag, peer_flag;
};
constexpr std::array<SecurityKey, 11> kSecurityKeys{{
    {"cert-file", "cert-file", "peer-cert-file"},
    {"key-file", "key-file", "peer-key-file"},
    {"trusted-ca-file", "trusted-ca-file", "peer-trusted-ca-file"},
    {"client-cert-auth", "client-cert-auth", "peer-client-cert-auth"},
    {"auto-tls", "auto-tls", "peer-auto-tls"},
    {"client-cert-file", "client-cert-file", "peer-client-cert-file"},
    {"client-key-file", "client-key-file", "peer-client-key-file"},
    {"allowed-cn", "client-cert-allowed-cn", "peer-cert-allowed-cn"},
    {"allowed-hostname", "client-cert-allowed-hostname", "peer-cert-allowed-hostname"},
    {"skip-client-san-verification", "", "peer-skip-client-san-verification"},
    {"", "client-crl-file", "peer-crl-file"},  // The file has no key for these flags.
}};

const Flag* flag_of_key(std::string_view section, std::string_view key) {
  for (const SecurityKey& known : kSecurityKeys) {
    if (section.empty() && (key == known.client_flag || key == known.peer_flag)) return nullptr;
    if (!section.empty() && !key.empty() && key == known.key)
      return find_flag(section == kPeerSection ? known.peer_flag : known.client_flag);
  }
  return section.empty() ? find_flag(key) : nullptr;
}

/// Returns: an empty string for null, and for a node that is not a scalar.
std::string scalar_text(const yaml_node_t& node) {
  if (node.type != YAML_SCALAR_NODE) return "";
  const std::string text(reinterpret_cast<const char*>(node.data.scalar.value), node.data.scalar.length);
  const bool is_null =
      node.data.scalar.style == YAML_PLAIN_SCALAR_STYLE && (text == "~" || lower_case(text) == "null");
  return is_null ? "" : text;
}

/// Helm writes a large integer in the form 1.048576e+07.
std::string without_exponent(const std::string& text) {
  double number = 0;
  const char* const end = text.data() + text.size();
  const bool is_integer = text.find("e+") != std::string::npos &&
                          std::from_chars(text.data(), end, number).ptr == end && number >= 1 &&
                          number < 1e18 && number == std::floor(number);
  return is_integer ? std::to_string(static_cast<std::uint64_t>(number)) : text;
}

/// The file has the booleans of YAML 1.1, and a duration without a unit is in nanoseconds.
std::string as_flag_value(const Flag& flag, const std::string& text) {
  const std::string word = lower_case(text);
  if (flag.type == Flag::Type::kBoolean && (word == "yes" || word == "y" || word == "on")) return "true";
  if (flag.type == Flag::Type::kBoolean && (word == "no" || word == "n" || word == "off")) return "false";
  const bool is_number = text.find_first_not_of("0123456789") == std::string::npos;
  return flag.type == Flag::Type::kDuration && is_number ? text + "ns" : text;
}

class ConfigReader {
 public:
  ConfigReader(const std::string& path, yaml_document_t& document, Findings& findings)
      : path_(path), document_(document), findings_(findings) {}

  Settings read() {
    const yaml_node_t* const root = yaml_document_get_root_node(&document_);
    if (root != nullptr) findings_.check(read_map(*root, ""));
    return std::move(settings_);
  }

 private:
  const yaml_node_t& node_at(int index) const { return *yaml_document_get_node(&document_, index); }

  std::unexpected<Error> invalid_at(const yaml_node_t& node, const std::string& problem) const {
    return fail(Errc::kInvalidArgument,
                path_ + ", line " + std::to_string(node.start_mark.line + 1) + ": " + problem);
  }

  Result<void> read_map(const yaml_node_t& map, const std::string& section) {
    if (map.type == YAML_SCALAR_NODE && scalar_text(map).empty()) return {};
    if (map.type != YAML_MAPPING_NODE) return invalid_at(map, "expected lines of the form KEY: VALUE");
    for (const yaml_node_pair_t& pair : std::span(map.data.mapping.pairs.start, map.data.mapping.pairs.top)) {
      const std::string key = lower_case(scalar_text(node_at(pair.key)));
      if (key == "<<")
        return invalid_at(node_at(pair.key), "merge keys (<<) are not supported; repeat the keys instead");
      const bool is_section = section.empty() && (key == kClientSection || key == kPeerSection);
      const yaml_node_t& value = node_at(pair.value);
      findings_.check(is_section ? read_map(value, key) : read_value(section, key, value));
    }
    return {};
  }

  Result<void> read_value(const std::string& section, const std::string& key, const yaml_node_t& value) {
    const std::string name = (section.empty() ? "" : section + ".") + abbreviated(key);
    const Flag* const flag = flag_of_key(section, key);
    // Ignoring this key would start an empty cluster.
    if (key == "restore")
      return invalid_at(value, "restore is not a key of etcd; pass --restore FILE or set HOLDFAST_RESTORE");
    if (flag == nullptr) {
      findings_.ignored.push_back(name + " in " + path_);
      return {};
    }
    std::string text = scalar_text(value);
    if (value.type == YAML_SEQUENCE_NODE) {
      const auto& items = value.data.sequence.items;
      for (const yaml_node_item_t item : std::span(items.start, items.top)) {
        text += (text.empty() ? "" : ",") + scalar_text(node_at(item));
        if (text.size() > kMaxYamlBytes) return invalid_at(value, name + " is too long");
      }
    } else if (value.type == YAML_MAPPING_NODE) {
      if (flag->use == Flag::Use::kRenamed || flag->use == Flag::Use::kCombined)
        return invalid_at(value, name + " must be a single value");
      text = "{...}";
    }
    if (text.empty()) return {};
    return set_flag(*flag, {name + " in " + path_, as_flag_value(*flag, without_exponent(text))}, settings_);
  }

  const std::string& path_;
  yaml_document_t& document_;
  Findings& findings_;
  Settings settings_;
};

}  // namespace

Result<Settings> read_config_file(const std::string& path, Findings& findings) {
  auto bytes = read_file(path, kMaxYamlBytes);
  if (!bytes) {
    return fail(Errc::kInvalidArgument,
                "--config-file " + path +
                    (bytes.error() == EFBIG
                         ? " is larger than the limit of " + size_text(kMaxYamlBytes) + "; check the path"
                         : " cannot be read: " + std::system_category().message(bytes.error())));
  }
  const auto text = decode_text_file(*std::move(bytes));
  if (!text) return fail(Errc::kInvalidArgument, "--config-file " + path + " " + text.error().message);
  yaml_parser_t parser;
  if (yaml_parser_initialize(&parser) == 0) return fail(Errc::kInvalidArgument, path + ": out of memory");
  const std::unique_ptr<yaml_parser_t, void (*)(yaml_parser_t*)> parser_owner(&parser, yaml_parser_delete);
  yaml_parser_set_input_string(&parser, reinterpret_cast<const unsigned char*>(text->data()), text->size());
  yaml_document_t document;
  if (yaml_parser_load(&parser, &document) == 0) {
    return fail(Errc::kInvalidArgument,
                path + ", line " + std::to_string(parser.problem_mark.line + 1) +
                    ": invalid YAML: " + (parser.problem != nullptr ? parser.problem : "out of memory"));
  }
  const std::unique_ptr<yaml_document_t, void (*)(yaml_document_t*)> document_owner(&document,
                                                                                    yaml_document_delete);
  return ConfigReader(path, document, findings).read();
}

}  // namespace holdfast::server::etcd_mode
