#pragma once

#include <cstddef>
#include <string>

#include "config/key_value.h"

/// Protobuf's wire format, for responses that are too large to be built as a message first.
/// Ref: protobuf.dev, Encoding
namespace holdfast::rpc::etcd {

/// The size of a length-delimited field with so many bytes of content. Field numbers must be below 16.
std::size_t field_bytes(std::size_t content_bytes);
/// Appends what precedes the content of such a field.
void append_field_head(int field, std::size_t content_bytes, std::string& out);

/// The same for a field of type mvccpb.KeyValue.
std::size_t key_field_bytes(const config::KeyValue& key, bool keys_only);
void append_key_field(int field, const config::KeyValue& key, bool keys_only, std::string& out);

}  // namespace holdfast::rpc::etcd
