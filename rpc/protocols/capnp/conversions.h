#pragma once

#include "base/end_reason.h"
#include "base/ids.h"
#include "base/text.h"
#include "config/config_table.h"
#include "registry/registry_table.h"
#include "schema/api.capnp.h"
#include "schema/fields.h"

/// Structs of the wire to what the machine holds, and back, for what several methods share. Nothing is
/// checked here: state/validate.h does that.
namespace holdfast::rpc {

config::KeyRange read_range(schema::Config::Range0::Reader range);
void write_range(const config::KeyRange& range, schema::Config::Range0::Builder out);

/// Of a key that exists.
config::KeyValue read_entry(schema::Config::KeyValue::Reader row);
/// With `keys_only`, the value is left out.
void write_entry(const config::KeyValue& row, bool keys_only, schema::Config::KeyValue::Builder out);
config::Change read_change(schema::Config::Change::Reader change);
/// With the value that it replaced, if the change contains that.
void write_change(const config::Change& change, schema::Config::Change::Builder out);

/// Shortens the text instead of rejecting it, because a reason must never keep a lock held.
EndReason read_given_reason(const auto& params) {
  auto reason = read_end_reason<EndReason>(params);
  if (!reason.text.empty()) reason.text = utf8_prefix(reason.text, EndReason::kMaxTextBytes);
  return reason;
}

}  // namespace holdfast::rpc
