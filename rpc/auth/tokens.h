#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/node.h"
#include "rpc/call_options.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

class Pending;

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

  void start(node::Node& node, const CallOptions& options, Duration within, Pending pending) const;
};

}  // namespace holdfast::rpc
