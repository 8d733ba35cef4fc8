#include "rpc/protocols/dns/message.h"

#define HAVE_STDBOOL_H 1  // or ldns makes macros of bool, true and false
#include <arpa/inet.h>
#include <ldns/ldns.h>

#include <algorithm>
#include <array>
#include <initializer_list>

#include "base/check.h"
#include "base/letter_case.h"

namespace holdfast::rpc::dns {
namespace {

constexpr std::size_t kHeaderBytes = 12;
constexpr std::size_t kQuestionBytes = 4;  // after its name
constexpr std::size_t kRecordBytes = 12;   // beside its data, with an owner that points into the question
constexpr std::size_t kOptBytes = 11;      // beside its options
constexpr std::size_t kMaxStreamBytes = 65535;

constexpr std::uint32_t kNegativeSeconds = 5;

using Packet = std::unique_ptr<ldns_pkt, void (*)(ldns_pkt*)>;

std::size_t byte_at(std::string_view bytes, std::size_t at) { return static_cast<unsigned char>(bytes[at]); }
std::size_t number_at(std::string_view bytes, std::size_t at) {
  return byte_at(bytes, at) << 8U | byte_at(bytes, at + 1);
}

std::string two_bytes_of(std::size_t number) {
  return {static_cast<char>(number >> 8U), static_cast<char>(number & 0xffU)};
}

Name pointer_at(std::size_t offset) { return two_bytes_of(0xc000U | offset); }

/// A name that the question ends with, compressed. ldns's own compression takes time that grows with the cube
/// of a name's labels: 20 ms for a long one. Ref: RFC 1035, section 4.1.4
Name pointer_to(const Name& suffix, const Query& query) {
  return pointer_at(kHeaderBytes + query.name.size() - suffix.size());
}

/// One question without compression, at most an OPT record, and nothing else: ldns, which can read every type
/// of record, gets no other. Requires: there is a header.
bool has_shape_of_query(std::string_view bytes) {
  if (bytes.size() > kMaxDatagramBytes || number_at(bytes, 4) != 1 || number_at(bytes, 6) != 0 ||
      number_at(bytes, 8) != 0) {
    return false;
  }
  std::size_t at = kHeaderBytes;
  for (; at < bytes.size() && byte_at(bytes, at) != 0; at += 1 + byte_at(bytes, at)) {
    if (byte_at(bytes, at) > LDNS_MAX_LABELLEN) return false;
  }
  if (at + 1 - kHeaderBytes > LDNS_MAX_DOMAINLEN || at + 1 + kQuestionBytes > bytes.size()) return false;
  const std::string_view rest = bytes.substr(at + 1 + kQuestionBytes);
  if (number_at(bytes, 10) == 0) return rest.empty();
  return number_at(bytes, 10) == 1 && rest.size() >= kOptBytes && rest[0] == 0 &&
         number_at(rest, 1) == LDNS_RR_TYPE_OPT && number_at(rest, kOptBytes - 2) == rest.size() - kOptBytes;
}

void read_question(std::string_view bytes, std::size_t max_udp_bytes, Query& query) {
  ldns_pkt* parsed = nullptr;
  if (!has_shape_of_query(bytes) ||
      ldns_wire2pkt(&parsed, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()) !=
          LDNS_STATUS_OK) {
    query.fault = Code::kFormatError;
    return;
  }
  const Packet packet(parsed, ldns_pkt_free);
  const ldns_rr* const question = ldns_rr_list_rr(ldns_pkt_question(parsed), 0);
  const ldns_rdf* const name = ldns_rr_owner(question);
  query.name.assign(reinterpret_cast<const char*>(ldns_rdf_data(name)), ldns_rdf_size(name));
  query.type = static_cast<Type>(ldns_rr_get_type(question));
  query.record_class = ldns_rr_get_class(question);
  query.has_edns = ldns_pkt_edns(parsed);
  query.wants_dnssec = ldns_pkt_edns_do(parsed);
  if (query.transport == Transport::kUdp) {
    query.max_reply_bytes =
        std::clamp<std::size_t>(ldns_pkt_edns_udp_size(parsed), kPlainDatagramBytes, max_udp_bytes);
  }
  if (ldns_pkt_edns_version(parsed) != 0) {
    query.fault = Code::kBadVersion;
  } else if (query.record_class != LDNS_RR_CLASS_IN && query.record_class != LDNS_RR_CLASS_ANY) {
    query.fault = Code::kRefused;
  } else if (query.type == Type::kAxfr || query.type == Type::kIxfr) {
    query.fault = Code::kNotImplemented;
  }
}

template <typename Made>
Made* allocated(Made* made) {
  INVARIANT(made != nullptr, "ldns has memory");
  return made;
}

ldns_rdf* field(ldns_rdf_type type, std::string_view bytes) {
  return allocated(ldns_rdf_new_frm_data(type, bytes.size(), bytes.data()));
}
ldns_rdf* name_field(const Name& name) { return field(LDNS_RDF_TYPE_DNAME, name); }
ldns_rdf* short_field(std::uint16_t number) {
  return allocated(ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, number));
}
ldns_rdf* long_field(std::uint32_t number) {
  return allocated(ldns_native2rdf_int32(LDNS_RDF_TYPE_INT32, number));
}

/// Returns: the record, which is the packet's, as are the fields.
ldns_rr* push_record(ldns_pkt* packet, ldns_pkt_section section, const Name& owner, Type type,
                     std::uint32_t ttl_seconds, std::initializer_list<ldns_rdf*> fields) {
  ldns_rr* const record = allocated(ldns_rr_new());
  ldns_rr_set_owner(record, name_field(owner));
  ldns_rr_set_type(record, static_cast<ldns_rr_type>(type));
  ldns_rr_set_ttl(record, ttl_seconds);
  for (ldns_rdf* const one : fields) ldns_rr_push_rdf(record, one);
  ldns_pkt_push_rr(packet, section, record);
  return record;
}

void push_address(ldns_pkt* packet, ldns_pkt_section section, const Name& owner, std::uint32_t ttl_seconds,
                  const Address& address) {
  const bool is_ipv4 = address.size() == sizeof(in_addr);
  push_record(packet, section, owner, is_ipv4 ? Type::kA : Type::kAaaa, ttl_seconds,
              {field(is_ipv4 ? LDNS_RDF_TYPE_A : LDNS_RDF_TYPE_AAAA, address)});
}

std::string option_of(const ExtendedError& why) {
  constexpr std::size_t kExtendedError = 15;
  const std::string data = two_bytes_of(static_cast<std::size_t>(why.kind)).append(why.text);
  return two_bytes_of(kExtendedError) + two_bytes_of(data.size()) + data;
}

}  // namespace

std::optional<Name> parse_host_name(std::string_view text) {
  if (text.ends_with('.')) text.remove_suffix(1);
  const std::string lower = lower_case(text);
  if (lower.size() + 2 > LDNS_MAX_DOMAINLEN ||
      lower.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") != std::string::npos ||
      lower.find_first_not_of("0123456789", lower.rfind('.') + 1) == std::string::npos) {
    return std::nullopt;
  }
  Name name;
  for (std::size_t at = 0; at < lower.size();) {
    const std::size_t length = std::min(lower.find('.', at), lower.size()) - at;
    if (length == 0 || length > LDNS_MAX_LABELLEN) return std::nullopt;
    name += static_cast<char>(length);
    name.append(lower, at, length);
    at += length + 1;
  }
  return name + '\0';
}

std::string host_name_text(const Name& name) {
  std::string text;
  for (std::size_t at = 0; byte_at(name, at) != 0; at += 1 + byte_at(name, at)) {
    text.append(at == 0 ? "" : ".").append(name, at + 1, byte_at(name, at));
  }
  return text;
}

std::optional<Address> parse_address(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  if (text.find('\0') != std::string_view::npos) return std::nullopt;
  const std::string terminated(text);
  std::array<char, sizeof(in6_addr)> bytes{};
  if (inet_pton(AF_INET, terminated.c_str(), bytes.data()) == 1)
    return Address(bytes.data(), sizeof(in_addr));
  if (inet_pton(AF_INET6, terminated.c_str(), bytes.data()) != 1) return std::nullopt;
  const Address address(bytes.data(), bytes.size());
  const std::string mapped = std::string(10, '\0') + "\xff\xff";
  return address.starts_with(mapped) ? address.substr(mapped.size()) : address;
}

std::optional<Query> read_query(std::string_view bytes, Transport transport, std::size_t max_udp_bytes) {
  const auto* const header = reinterpret_cast<const std::uint8_t*>(bytes.data());
  if (bytes.size() < kHeaderBytes || LDNS_QR_WIRE(header) != 0) return std::nullopt;
  Query query;
  query.id = LDNS_ID_WIRE(header);
  query.opcode = LDNS_OPCODE_WIRE(header);
  query.wants_recursion = LDNS_RD_WIRE(header) != 0;
  query.disables_checking = LDNS_CD_WIRE(header) != 0;
  query.transport = transport;
  query.max_reply_bytes = transport == Transport::kTcp ? kMaxStreamBytes : kPlainDatagramBytes;
  read_question(bytes, max_udp_bytes, query);
  if (query.opcode != LDNS_PACKET_QUERY) query.fault = Code::kNotImplemented;
  return query;
}

Reply::Reply(const Query& query, Code code, const std::optional<ExtendedError>& why, std::chrono::seconds ttl)
    : query_(query),
      ttl_seconds_(static_cast<std::uint32_t>(ttl.count())),
      packet_(allocated(ldns_pkt_new()), ldns_pkt_free),
      owner_(pointer_at(kHeaderBytes)) {
  ldns_pkt* const packet = packet_.get();
  const auto number = static_cast<unsigned>(code);
  ldns_pkt_set_id(packet, query.id);
  ldns_pkt_set_qr(packet, true);
  ldns_pkt_set_aa(packet, code == Code::kNoError || code == Code::kNameError);
  ldns_pkt_set_rd(packet, query.wants_recursion);
  ldns_pkt_set_cd(packet, query.disables_checking);
  ldns_pkt_set_rcode(packet, number & LDNS_RCODE_MASK);
  if (query.name.empty()) return;

  ldns_rr* const question = push_record(packet, LDNS_SECTION_QUESTION, query.name, query.type, 0, {});
  ldns_rr_set_class(question, static_cast<ldns_rr_class>(query.record_class));
  room_ = query.max_reply_bytes - kHeaderBytes - query.name.size() - kQuestionBytes;
  if (!query.has_edns) return;

  ldns_pkt_set_edns_udp_size(packet, kMaxDatagramBytes);
  ldns_pkt_set_edns_extended_rcode(packet, number >> 4U);
  ldns_pkt_set_edns_do(packet, query.wants_dnssec);
  const std::string options = why ? option_of(*why) : "";
  if (why) ldns_pkt_set_edns_data(packet, field(LDNS_RDF_TYPE_UNKNOWN, options));
  option_bytes_ = kOptBytes + options.size();
  room_ -= option_bytes_;
}

bool Reply::has_room_for(const Address& address) const { return kRecordBytes + address.size() <= room_; }

bool Reply::take_room(std::size_t data_bytes) {
  if (kRecordBytes + data_bytes <= room_) {
    room_ -= kRecordBytes + data_bytes;
    return true;
  }
  if (query_.transport == Transport::kUdp) mark_truncated();
  return false;
}

bool Reply::add_address(const Address& address) {
  if (!take_room(address.size())) return false;
  push_address(packet_.get(), LDNS_SECTION_ANSWER, owner_, ttl_seconds_, address);
  return true;
}

bool Reply::add_service(std::uint16_t weight, std::uint16_t port, const Name& target) {
  constexpr std::uint16_t kPriority = 1;
  if (!take_room(3 * sizeof(std::uint16_t) + target.size())) return false;
  push_record(packet_.get(), LDNS_SECTION_ANSWER, owner_, Type::kSrv, ttl_seconds_,
              {short_field(kPriority), short_field(weight), short_field(port), name_field(target)});
  return true;
}

bool Reply::add_alias(const Name& target) {
  if (!take_room(target.size())) return false;
  push_record(packet_.get(), LDNS_SECTION_ANSWER, owner_, Type::kCname, ttl_seconds_, {name_field(target)});
  const std::size_t end_of_answers = query_.max_reply_bytes - room_ - option_bytes_;
  owner_ = pointer_at(end_of_answers - target.size());
  return true;
}

bool Reply::add_name_server(const Name& server) {
  if (!take_room(server.size())) return false;
  push_record(packet_.get(), LDNS_SECTION_ANSWER, owner_, Type::kNs, ttl_seconds_, {name_field(server)});
  return true;
}

/// Nobody transfers the zone, so of its numbers only the last counts. Ref: RFC 2308, section 5
bool Reply::add_start_of_authority(Section section, const Name& domain, const Name& server) {
  const Name mailbox = "\12hostmaster" + domain;
  if (!take_room(server.size() + mailbox.size() + 5 * sizeof(std::uint32_t))) return false;
  push_record(packet_.get(), section == Section::kAnswer ? LDNS_SECTION_ANSWER : LDNS_SECTION_AUTHORITY,
              pointer_to(domain, query_), Type::kSoa, kNegativeSeconds,
              {name_field(server), name_field(mailbox), long_field(1), long_field(3600), long_field(600),
               long_field(86400), long_field(kNegativeSeconds)});
  return true;
}

bool Reply::add_additional(const Name& owner, const Name& domain, const Address& address) {
  const Name labels = owner.substr(0, owner.size() - domain.size());
  const std::size_t bytes = labels.size() + kRecordBytes + address.size();
  if (bytes > room_) return false;
  room_ -= bytes;
  push_address(packet_.get(), LDNS_SECTION_ADDITIONAL, labels + pointer_to(domain, query_), ttl_seconds_,
               address);
  return true;
}

void Reply::mark_truncated() { ldns_pkt_set_tc(packet_.get(), true); }

std::string Reply::bytes() const {
  const std::unique_ptr<ldns_buffer, void (*)(ldns_buffer*)> buffer(
      allocated(ldns_buffer_new(query_.max_reply_bytes - room_)), ldns_buffer_free);
  const ldns_status status = ldns_pkt2buffer_wire_compress(buffer.get(), packet_.get(), nullptr);
  std::uint8_t* const wire = ldns_buffer_begin(buffer.get());
  INVARIANT(status == LDNS_STATUS_OK, "ldns writes the records that it was given");
  LDNS_OPCODE_SET(wire, query_.opcode);  // ldns's enumeration has no room for all of them
  return {reinterpret_cast<const char*>(wire), ldns_buffer_position(buffer.get())};
}

}  // namespace holdfast::rpc::dns
