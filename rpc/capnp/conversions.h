#pragma once

#include "base/ids.h"
#include "config/config_table.h"
#include "registry/registry_table.h"
#include "schema/api.capnp.h"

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

}  // namespace holdfast::rpc
