#include "rpc/auth/tokens.h"

#include <utility>

#include "auth/token_id.h"
#include "rpc/pending.h"

namespace holdfast::rpc {

namespace {

constexpr std::size_t kListedTokenBytes = 64;

/// The cursor is a token's ID, because the complete hash must not leave the members.
Result<Answer> list_tokens(const node::Node& node, const ListTokens& request,
                           const std::string& current_hash) {
  const auth::AuthTable& table = node.machine().auth();
  const UserId user = table.id_of(request.user);
  if (!user) return auth::no_user(request.user);
  auto pager = Pager::open(request.page);
  if (!pager) return fail(pager.error());
  const WallTime now = node.wall_time();
  TokenList list;
  const std::string first = auth::hash_prefix_of(pager->start().name).value_or("");
  for (auto next = table.tokens().lower_bound(first); next != table.tokens().end(); ++next) {
    const auto& [hash, token] = *next;
    const bool is_listed = token.user == user && (token.lease || token.ends > now);
    if (!pager->take(is_listed ? kListedTokenBytes : 0)) {
      pager->stop_at({.name = auth::token_id(hash)});
      break;
    }
    if (!is_listed) continue;
    const WallTime expires = token.lease ? now + node.remaining(token.lease) : token.ends;
    list.tokens.push_back({auth::token_id(hash), bool(token.lease), expires, hash == current_hash});
  }
  return pager->finish(std::move(list), "the tokens");
}

}  // namespace

void ListTokens::start(node::Node& node, const CallOptions& options, Duration within, Pending pending) const {
  auto read = [&node, request = *this, hash = options.caller ? options.caller->token_hash : ""] {
    return list_tokens(node, request, hash);
  };
  node.linearizable_read(
      within, [read = std::move(read), pending = std::move(pending)](Result<void> confirmed) mutable {
        if (!confirmed) return pending.end(fail(std::move(confirmed.error())));
        pending.schedule_response(kCostOfPage, std::move(read));
      });
}

}  // namespace holdfast::rpc
