#include "rpc/protocols/capnp/conversions.h"

#include <kj/debug.h>

#include <string>
#include <utility>

#include "base/limits.h"
#include "schema/fields.h"
#include "schema/instance.h"

namespace holdfast::rpc {

config::KeyRange read_range(schema::Config::Range0::Reader range) {
  return config::KeyRange{string_of(range.getBegin()), string_of(range.getEnd())};
}

void write_range(const config::KeyRange& range, schema::Config::Range0::Builder out) {
  out.setBegin(as_data(range.begin));
  out.setEnd(as_data(range.end));
}

config::KeyValue read_entry(schema::Config::KeyValue::Reader row) {
  const auto key = view_of(row.getKey());
  if (key.size() > limits::kMaxKeyBytes) KJ_FAIL_REQUIRE("a key exceeds the size limit");
  return config::KeyValue::put(key, view_of(row.getValue()),
                               {Revision(row.getCreateRevision()), Revision(row.getModRevision()),
                                row.getVersion(), LeaseId(row.getLease()), time_of(row.getChangedMs())},
                               view_of(row.getChangedBy()), {row.getFlags(), 0, LeaseId(row.getSession())});
}

void write_entry(const config::KeyValue& row, bool keys_only, schema::Config::KeyValue::Builder out) {
  out.setKey(as_data(row.key()));
  if (!keys_only) out.setValue(as_data(row.value()));
  out.setCreateRevision(row.create_revision().value());
  out.setModRevision(row.mod_revision().value());
  out.setVersion(row.version());
  out.setLease(row.lease().value());
  out.setChangedMs(count_of(row.time()));
  if (!row.user().empty()) out.setChangedBy(as_text(std::string(row.user())));
  if (!row.has_extras() || !row.is_put()) return;
  out.setFlags(row.extras().flags);
  out.setSession(row.extras().holder.value());
}

config::Change read_change(schema::Config::Change::Reader change) {
  config::KeyValue after = read_entry(change.getEntry());
  if (change.getDeleted())
    after = config::KeyValue::deletion(after.key(), after.revision(), after.time(), after.user());
  return {std::move(after), change.hasPrevious() ? read_entry(change.getPrevious()) : config::KeyValue()};
}

void write_change(const config::Change& change, schema::Config::Change::Builder out) {
  out.setDeleted(!change.is_put());
  write_entry(change, false, out.initEntry());
  if (change.before) write_entry(change.before, false, out.initPrevious());
}

}  // namespace holdfast::rpc
