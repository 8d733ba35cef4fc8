#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rpc/method.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

/// Parses the keys, and proposes state::SetIssuer.
struct LoadIssuer {
  std::string name;
  std::string url;
  std::string audience;
  std::string key_set;  ///< a JWK Set
  milliseconds overlap{0};

  using Declaration = Declare<"set_issuer", state::Done, Limits::kValidated, Filter::kNone, Has::kAudit>;
  Route route() const { return Route::write(IfLost::kUnknown); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void audit(AuditRecord& record) const {
    record.resource("issuer:" + name);
    record.details().text("url", url);
    record.details().text("audience", audience);
  }
  Result<void> validate() const;
  void start(Gate& gate, Proposer& proposer, Duration within, Pending pending) const;
};

template <>
struct Write<state::RemoveIssuer>
    : DeclareWrite<"remove_issuer", state::RemoveIssuer, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const {
    record.resource("issuer:" + request.name);
    if (!request.key_id.empty()) record.details().text("key_id", request.key_id);
  }
};

struct IssuerList {
  struct Key {
    std::string id;
    WallTime expires{0};
  };
  struct Issuer {
    std::string name;
    std::string url;
    std::string audience;
    std::vector<Key> keys = {};
  };
  std::vector<Issuer> issuers;
  PageEnd page = {};
};

/// Omits the keys that have expired.
struct ListIssuers {
  std::optional<Page> page = {};

  using Declaration = Declare<"list_issuers", IssuerList, Limits::kMessageSize, Filter::kNone, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  std::size_t cost() const { return kCostOfPage; }
  Result<IssuerList> read(const node::Node& node) const;
};

}  // namespace holdfast::rpc
