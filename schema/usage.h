#pragma once

#include "schema/fields.h"

/// The response of Cluster.usage. `Record`: the call layer's or the library's.
namespace holdfast {

template <typename Record>
void write_usage(const Record& usage, auto out) {
  const auto write = [](const auto& list, auto to) {
    to.setCount(list.count);
    to.setBytes(list.bytes);
    auto groups = to.initLargest(static_cast<unsigned>(list.largest.size()));
    for (unsigned i = 0; i < groups.size(); ++i) {
      groups[i].setName(as_data(list.largest[i].name));
      groups[i].setIsPrefix(list.largest[i].is_prefix);
      groups[i].setCount(list.largest[i].count);
      groups[i].setBytes(list.largest[i].bytes);
    }
  };
  write(usage.keys, out.initKeys());
  write(usage.services, out.initServices());
  write(usage.locks, out.initLocks());
  write(usage.leases, out.initLeases());
  write(usage.runs, out.initRuns());
}

template <typename Record>
Record read_usage(auto in) {
  const auto read = [](auto from) {
    decltype(Record::keys) list{from.getCount(), from.getBytes()};
    for (const auto group : from.getLargest()) {
      list.largest.push_back(
          {string_of(group.getName()), group.getIsPrefix(), group.getCount(), group.getBytes()});
    }
    return list;
  };
  return {read(in.getKeys()), read(in.getServices()), read(in.getLocks()), read(in.getLeases()),
          read(in.getRuns())};
}

}  // namespace holdfast
