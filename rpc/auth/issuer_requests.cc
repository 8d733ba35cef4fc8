#include "rpc/auth/issuer_requests.h"

#include <utility>

#include "rpc/auth/gate.h"
#include "rpc/propose.h"

namespace holdfast::rpc {

Result<void> LoadIssuer::validate() const {
  return state::first_error(state::check_issuer_settings({name, {url, audience}, overlap}),
                            state::check_size("the key set", key_set.size(), limits::kMaxKeySetBytes));
}

void LoadIssuer::start(Gate& gate, Proposer& proposer, Duration within, Pending pending) const {
  JwtLibrary* const library = gate.jwts().library();
  if (library == nullptr) return pending.end(fail(Errc::kNotEnabled, "this member does not support JWTs"));
  auto keys = library->read_key_set(key_set);
  if (!keys) return pending.end(fail(keys.error()));
  proposer.write<state::Done>({state::SetIssuer{name, {url, audience, *std::move(keys)}, overlap}}, within,
                              std::move(pending));
}

Result<IssuerList> ListIssuers::read(const node::Node& node) const {
  constexpr std::size_t kItemBytes = 64;  // of an issuer or a key, without its texts
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const auto& issuers = node.machine().auth().issuers().all();
  IssuerList list;
  for (auto next = issuers.lower_bound(pager->start().name); next != issuers.end(); ++next) {
    const auto& [name, issuer] = *next;
    IssuerList::Issuer listed{name, issuer.url, issuer.audience};
    std::size_t bytes = kItemBytes + name.size() + issuer.url.size() + issuer.audience.size();
    for (const auth::IssuerKey& key : issuer.keys) {
      if (!key.is_valid_at(node.wall_time())) continue;
      listed.keys.push_back({key.id, key.expires});
      bytes += kItemBytes + key.id.size();
    }
    if (!pager->take(bytes)) {
      pager->stop_at({.name = name});
      break;
    }
    list.issuers.push_back(std::move(listed));
  }
  return pager->finish(std::move(list), "the issuers");
}

}  // namespace holdfast::rpc
