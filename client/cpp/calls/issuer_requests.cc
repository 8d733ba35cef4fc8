#include <utility>

#include "client/cpp/calls/pages.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/client_impl.h"
#include "schema/auth.h"

namespace holdfast::client {

namespace {

template <typename Ask>
Result<void> change_issuer(sdk::Runtime& runtime, const char* what, Ask ask) {
  const auto start = [what, ask = std::move(ask)](sdk::Engine& engine) {
    return engine.caller().call<bool>({what, session::Repeat::kNever, engine.call_deadline()}, ask);
  };
  return runtime.run<bool>(start, holdfast::Errc::kUnknown).map([](bool) {});
}

}  // namespace

Result<void> Client::set_issuer(IssuerSettings issuer) {
  return change_issuer(*impl_->runtime, "set an issuer",
                       [issuer = std::move(issuer)](const sdk::Attempt& attempt) {
                         auto request = attempt.link.auth().setIssuerRequest();
                         attempt.fill(request.initCall());
                         request.setName(as_text(issuer.name));
                         request.setUrl(as_text(issuer.url));
                         request.setAudience(as_text(issuer.audience));
                         request.setKeys(as_text(issuer.keys));
                         request.setOverlapMs(count_of(issuer.overlap));
                         return sdk::ask_for_outcome<bool>(kj::mv(request), [](auto) { return true; });
                       });
}

Result<void> Client::remove_issuer(std::string name, std::string key_id) {
  const auto ask = [name = std::move(name), key_id = std::move(key_id)](const sdk::Attempt& attempt) {
    auto request = attempt.link.auth().removeIssuerRequest();
    attempt.fill(request.initCall());
    request.setName(as_text(name));
    request.setKeyId(as_text(key_id));
    return sdk::ask_for_outcome<bool>(kj::mv(request), [](auto) { return true; });
  };
  return change_issuer(*impl_->runtime, "remove an issuer", ask);
}

Result<std::vector<IssuerInfo>> Client::issuers() {
  using Issuers = std::vector<IssuerInfo>;
  const auto ask = [](const sdk::Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.auth().issuersRequest();
    attempt.fill(request.initCall());
    return sdk::ask_for_page<Issuers>(kj::mv(request), cursor,
                                      [](auto list) { return read_issuers<IssuerInfo>(list); });
  };
  return impl_->runtime->run<Issuers>([ask](sdk::Engine& engine) {
    return sdk::read_pages<Issuers>(engine, {"list the issuers", ask, sdk::append_items<IssuerInfo>});
  });
}

}  // namespace holdfast::client
