#include "server/options/automatic_options.h"

#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "base/read_file.h"
#include "base/text.h"
#include "base/unicode.h"
#include "raft/types.h"
#include "server/options/tls_options.h"

namespace holdfast::server {

namespace {

Result<void> apply_member_address(const std::string& text, Options& options) {
  const node::MemberPattern pattern{"", std::string(trimmed(text))};
  if (pattern.address.find(node::MemberPattern::kPlaceholder) == std::string::npos) {
    return fail(Errc::kInvalidArgument,
                "\"" + abbreviated(text) +
                    "\" must contain {n} for the member's ordinal, for example holdfast-{n}.example:2380");
  }
  for (const std::string& address : pattern.addresses(raft::kMaxVoters)) {
    const auto endpoint = parse_endpoint(address);
    if (!endpoint) return fail(endpoint.error());
    if (endpoint->port == 0 || endpoint->is_wildcard() || endpoint->to_string() != address)
      return fail(Errc::kInvalidArgument, "other members cannot connect to " + address + "; use HOST:PORT");
  }
  options.automatic.address = pattern.address;
  return {};
}

Result<void> apply_member_count_file(const std::string& text, Options& options) {
  if (const auto count = read_member_count(text); !count) return fail(count.error());
  options.automatic.count_file = text;
  return {};
}

const char* conflicting_option(const Options& options) {
  if (!options.cluster.empty()) return "--cluster";
  if (!options.join.empty()) return "--join";
  if (options.discovery.is_enabled()) return "bootstrap by discovery";
  return options.peer_advertise ? "--peer-advertise" : nullptr;
}

bool authenticates_peers(const Options& options) {
  if (!options.peer_secret.empty() && !options.is_peer_secret_optional) return true;
  return use_of(options.peer_tls) == net::Encryption::Use::kRequired && !options.peer_tls.is_automatic;
}

}  // namespace

std::vector<OptionValue> options_of_automatic_membership() {
  return {
      {"member-address", "PATTERN",
       "Enable automatic membership, with this pattern for the peer addresses, for example "
       "holdfast-{n}.example:2380. {n} is the ordinal that ends a member's name",
       apply_member_address},
      {"member-count-file", "FILE",
       "With --member-address, a file with the current number of members. Changes need no restart",
       apply_member_count_file},
  };
}

Result<void> complete_automatic_membership(Options& options) {
  const auto invalid = [](std::string message) { return fail(Errc::kInvalidArgument, std::move(message)); };
  if (options.automatic.address.empty() != options.automatic.count_file.empty())
    return invalid("automatic membership needs both --member-address and --member-count-file");
  const auto pattern = member_pattern(options);
  if (!pattern) return {};
  if (const char* const other = conflicting_option(options)) {
    return invalid(std::string("--member-address cannot be combined with ") + other +
                   ", because the pattern determines all members and their addresses");
  }
  const auto ordinal = pattern->ordinal_of(options.name.value_or(""));
  if (!ordinal) {
    return invalid("--member-address needs a --name that ends with an ordinal from 0 to " +
                   std::to_string(raft::kMaxVoters - 1) + ", for example holdfast-0");
  }
  if (!authenticates_peers(options)) {
    return invalid(
        "--member-address admits any authenticated peer as a member, so it needs a required "
        "--peer-secret-file, or required peer certificates from a CA");
  }
  options.peer_advertise = *parse_endpoint(pattern->address_of(*ordinal));
  return {};
}

Result<std::size_t> read_member_count(const std::filesystem::path& file) {
  const auto bytes = read_file(file.string(), limits::kKiB);
  if (!bytes)
    return fail(Errc::kInvalidArgument, file.string() + " cannot be read: " + std::strerror(bytes.error()));
  const std::string text = decode_text_file(*bytes).value_or("");
  for (std::size_t count = 1; count <= raft::kMaxVoters; ++count) {
    if (trimmed(text) == std::to_string(count)) return count;
  }
  return fail(Errc::kInvalidArgument, file.string() + " must contain a number from 1 to " +
                                          std::to_string(raft::kMaxVoters) + " as ASCII or UTF-8 text");
}

}  // namespace holdfast::server
