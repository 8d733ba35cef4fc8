#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"
#include "config/config_table.h"
#include "rpc/protocol_context.h"
#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/api/mvcc.pb.h"

namespace holdfast::rpc::etcd {

/// What begins every answer. `revision`: of a write its own, not the newest one when it is answered: clients
/// take it for their key's mod_revision.
inline void write_header(const ProtocolContext& context, Revision revision,
                         ::etcdserverpb::ResponseHeader& out) {
  out.set_cluster_id(context.identity.cluster.value());
  out.set_member_id(context.identity.member.value());
  out.set_revision(static_cast<std::int64_t>(revision.value()));
  out.set_raft_term(context.term().value());
}
/// For a response without a revision of its own. The header is not below any write that was acknowledged
/// before a linearizable request, also if this member has forwarded the request and lags behind.
inline void write_header(const ProtocolContext& context, ::etcdserverpb::ResponseHeader& out) {
  write_header(context, context.read_fence.newest_known(), out);
}

/// Rounded up: zero is for a lease that is gone.
inline std::int64_t seconds_of(milliseconds time) {
  return std::chrono::ceil<std::chrono::seconds>(time).count();
}

/// `key`: a put. Of a deletion an event has only the key and mod_revision, which is what this writes of one.
inline void write_key(const config::KeyValue& key, bool keys_only, ::mvccpb::KeyValue& out) {
  const std::string_view name = key.key();
  out.set_key(name.data(), name.size());
  out.set_mod_revision(static_cast<std::int64_t>(key.mod_revision().value()));
  if (!key.is_put()) return;
  out.set_create_revision(static_cast<std::int64_t>(key.create_revision().value()));
  out.set_version(static_cast<std::int64_t>(key.version()));
  out.set_lease(static_cast<std::int64_t>(key.lease().value()));
  if (keys_only) return;
  const std::string_view value = key.value();
  out.set_value(value.data(), value.size());
}

/// No end: one key. The end "\0": every key from `key` on. An end that is not after `key`: no keys.
inline config::KeyRange range_of(const std::string& key, const std::string& range_end) {
  if (range_end.empty()) return config::KeyRange::one(key);
  if (range_end.size() == 1 && range_end[0] == '\0') return {key, {}};
  return {key, range_end};
}

/// The version of etcd whose API this is, for clients that choose what they use by it: three plain numbers.
constexpr std::string_view kServerVersion = "3.6.15";
constexpr std::string_view kClusterVersion = "3.6.0";

}  // namespace holdfast::rpc::etcd
