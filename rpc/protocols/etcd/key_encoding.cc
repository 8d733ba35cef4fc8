#include "rpc/protocols/etcd/key_encoding.h"

#include <cstdint>
#include <string_view>

namespace holdfast::rpc::etcd {
namespace {

/// Protobuf's numbers: seven bits a byte, the lowest first.
std::size_t size_of(std::uint64_t number) {
  std::size_t bytes = 1;
  for (; number >= 0x80; number >>= 7) ++bytes;
  return bytes;
}
void append(std::string& out, std::uint64_t number) {
  for (; number >= 0x80; number >>= 7) out.push_back(static_cast<char>(number | 0x80));
  out.push_back(static_cast<char>(number));
}

/// Calls `field(number, content)` for each field of mvccpb.KeyValue that is not empty.
template <typename Field>
void for_each_field(const config::KeyValue& key, bool keys_only, const Field& field) {
  const auto number = [&](char tag, std::uint64_t value) {
    if (value != 0) field(tag, value);
  };
  const auto text = [&](char tag, std::string_view value) {
    if (!value.empty()) field(tag, value);
  };
  text(1, key.key());
  number(2, key.create_revision().value());
  number(3, key.mod_revision().value());
  number(4, key.version());
  if (!keys_only) text(5, key.value());
  number(6, key.lease().value());
}

struct Measure {
  std::size_t& bytes;
  void operator()(char, std::uint64_t value) const { bytes += 1 + size_of(value); }
  void operator()(char, std::string_view value) const { bytes += field_bytes(value.size()); }
};

struct Write {
  std::string& out;
  void operator()(char tag, std::uint64_t value) const {
    out.push_back(static_cast<char>(tag << 3));
    append(out, value);
  }
  void operator()(char tag, std::string_view value) const {
    append_field_head(tag, value.size(), out);
    out.append(value);
  }
};

std::size_t bytes_of(const config::KeyValue& key, bool keys_only) {
  std::size_t bytes = 0;
  for_each_field(key, keys_only, Measure{bytes});
  return bytes;
}

}  // namespace

std::size_t field_bytes(std::size_t content_bytes) { return 1 + size_of(content_bytes) + content_bytes; }

void append_field_head(int field, std::size_t content_bytes, std::string& out) {
  out.push_back(static_cast<char>(field << 3 | 2));
  append(out, content_bytes);
}

std::size_t key_field_bytes(const config::KeyValue& key, bool keys_only) {
  return field_bytes(bytes_of(key, keys_only));
}

void append_key_field(int field, const config::KeyValue& key, bool keys_only, std::string& out) {
  append_field_head(field, bytes_of(key, keys_only), out);
  for_each_field(key, keys_only, Write{out});
}

}  // namespace holdfast::rpc::etcd
