#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

struct ldns_struct_pkt;

/// Queries from bytes, and replies as bytes. Ref: RFC 1035, RFC 6891 (EDNS)
namespace holdfast::rpc::dns {

/// The maximum size of a query, and by default of a UDP response: no network cuts it into fragments.
constexpr std::size_t kMaxDatagramBytes = 1232;
/// The maximum size of a UDP response to a query without EDNS.
constexpr std::size_t kPlainDatagramBytes = 512;

/// As on the wire, without compression: each label after its length, then a zero.
using Name = std::string;
/// The 4 bytes of IPv4 or the 16 of IPv6.
using Address = std::string;

/// Reads "db.example.com", with or without a last dot, in lower case.
/// Returns: nothing unless it is made of letters, digits, - and _, fits DNS, and does not end with a number.
std::optional<Name> parse_host_name(std::string_view text);
/// The inverse of parse_host_name(), without a trailing dot.
std::string host_name_text(const Name& name);
/// Reads "10.0.1.5", "fd00::5" or "[fd00::5]". An IPv4 address in IPv6's form is taken as IPv4.
std::optional<Address> parse_address(std::string_view text);

enum class Transport { kUdp, kTcp };

/// A query may have any other number, too.
enum class Type : std::uint16_t {
  kA = 1,
  kNs = 2,
  kCname = 5,
  kSoa = 6,
  kAaaa = 28,
  kSrv = 33,
  kIxfr = 251,
  kAxfr = 252,
  kAny = 255,
};

enum class Code : std::uint8_t {
  kNoError = 0,
  kFormatError = 1,
  kServerFailure = 2,
  kNameError = 3,
  kNotImplemented = 4,
  kRefused = 5,
  kBadVersion = 16,
};

struct Query {
  std::uint16_t id = 0;
  std::uint8_t opcode = 0;
  bool wants_recursion = false;
  bool disables_checking = false;
  /// Not kNoError: the reply is this code, whatever the name.
  Code fault = Code::kNoError;

  Name name = {};  ///< in the asker's letter case; empty: the question could not be read
  Type type = Type::kA;
  std::uint16_t record_class = 0;

  bool has_edns = false;
  bool wants_dnssec = false;
  Transport transport = Transport::kUdp;
  std::size_t max_reply_bytes = 0;
};

/// Takes any bytes. Returns: nothing for what gets no reply: less than a header, or a reply.
/// `max_udp_bytes` caps the response size that the query requests with EDNS.
std::optional<Query> read_query(std::string_view bytes, Transport transport,
                                std::size_t max_udp_bytes = kMaxDatagramBytes);

/// Why a reply is what it is, for askers that speak EDNS. Ref: RFC 8914
struct ExtendedError {
  enum class Kind : std::uint16_t {
    kOther = 0,
    kStaleAnswer = 3,
    kNotReady = 14,
    kProhibited = 18,
    kNotAuthoritative = 20
  };

  Kind kind = Kind::kOther;
  std::string_view text = {};  ///< at most 200 bytes
};

/// A reply that is being made, within the size that its query allows. Each `add_` returns whether the record
/// had room. Over UDP the reply is marked as truncated if it had none, unless it is an additional one.
class Reply {
 public:
  enum class Section { kAnswer, kAuthority };

  /// `query` outlives it. `ttl` applies to every record except SOA.
  Reply(const Query& query, Code code, const std::optional<ExtendedError>& why = {},
        std::chrono::seconds ttl = {});

  bool has_room_for(const Address& address) const;

  // Answers. They belong to the queried name, or to the target of the last alias that was added.
  bool add_address(const Address& address);
  bool add_service(std::uint16_t weight, std::uint16_t port, const Name& target);
  bool add_alias(const Name& target);
  bool add_name_server(const Name& server);
  /// Requires: the name that was asked for ends with `domain`.
  bool add_start_of_authority(Section section, const Name& domain, const Name& server);
  /// Requires: that name and `owner` end with `domain`.
  bool add_additional(const Name& owner, const Name& domain, const Address& address);

  /// Sends the asker to TCP.
  void mark_truncated();
  std::string bytes() const;

 private:
  bool take_room(std::size_t data_bytes);

  const Query& query_;
  const std::uint32_t ttl_seconds_;
  std::unique_ptr<ldns_struct_pkt, void (*)(ldns_struct_pkt*)> packet_;
  std::size_t room_ = 0;          // bytes
  std::size_t option_bytes_ = 0;  // reserved at the end for the OPT record
  Name owner_;                    // of the next answer, as a compression pointer
};

}  // namespace holdfast::rpc::dns
