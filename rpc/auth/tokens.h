#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rpc/method.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

struct TokenList {
  struct Token {
    std::string id;
    bool is_login = false;
    WallTime expires{0};
    bool is_current = false;  ///< the token of the call
  };
  std::vector<Token> tokens;  ///< ordered by ID
  PageEnd page = {};
};

/// Lists a user's issued tokens and logins that have not expired. Errors: kUserNotFound.
struct ListTokens {
  std::string user;
  std::optional<Page> page = {};

  using Declaration = Declare<"list_tokens", TokenList, Limits::kMessageSize, Filter::kNone, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kLeader); }
  void add_uses(Uses& uses) const { uses.names(How::kRead, What::kUser, user); }
  std::size_t cost() const { return kCostOfPage; }
  Result<TokenList> read(const node::Node& node, const CallOptions& options) const;
};

template <>
struct Write<state::RevokeToken>
    : DeclareWrite<"revoke_token", state::RevokeToken, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const {
    if (record.succeeded())
      record.details().text("token_id", request.id);  // a rejected ID may be a pasted token
  }
};

}  // namespace holdfast::rpc
