#pragma once

#include "rpc/method.h"

/// The writes of Consul's API.
namespace holdfast::rpc {

template <>
struct Write<state::ChangeCatalog>
    : DeclareWrite<"change_catalog", state::ChangeCatalog, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const;
  void audit(AuditRecord& record) const;
};

template <>
struct Write<state::CreateSession>
    : DeclareWrite<"create_session", state::CreateSession, state::LeaseGranted, Limits::kOperation> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
};

template <>
struct Write<state::EditKeys> : DeclareWrite<"edit_keys", state::EditKeys, state::KeysEdited,
                                             Limits::kRequestSize, Has::kAuditCategory> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  std::size_t content_bytes() const { return state::content_bytes(request); }
  AuditCategory audit_category() const;
};

}  // namespace holdfast::rpc
