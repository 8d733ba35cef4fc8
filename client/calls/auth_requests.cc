#include <utility>

#include "base/right.h"
#include "client/calls/pages.h"
#include "client/calls/wire.h"
#include "client/client_impl.h"
#include "schema/auth.h"

namespace holdfast::client {

namespace {

using session::Repeat;

/// `ask(attempt)` makes the exchange of one attempt.
template <typename T, typename Ask>
Result<T> call_auth(sdk::Runtime& runtime, const char* what, Repeat repeat, Ask ask) {
  return runtime.run<T>(
      [what, repeat, ask = std::move(ask)](sdk::Engine& engine) {
        return engine.caller().call<T>({what, repeat, engine.call_deadline()}, ask);
      },
      repeat == Repeat::kRead ? holdfast::Errc::kCancelled : holdfast::Errc::kUnknown);
}

bool is_done(schema::Done::Reader) { return true; }
Result<void> without_flag(const Result<bool>& done) {
  return done ? Result<void>() : tl::unexpected(done.error());
}

}  // namespace

Result<Right> parse_right(std::string_view access, std::string_view scope) {
  const auto right = holdfast::parse_right(access, scope);
  if (!right) return tl::unexpected(sdk::to_public(right.error()));
  return Right{static_cast<Right::Kind>(right->kind), right->access, right->begin, right->end};
}

std::string to_string(const Right& right) {
  return right_text({static_cast<holdfast::Right::Kind>(right.kind), right.access, right.begin, right.end});
}

Result<void> Client::change_auth(AuthChange change) {
  const auto ask = [change = std::move(change)](const sdk::Attempt& attempt) {
    auto request = attempt.link.auth().changeRequest();
    attempt.fill(request.initCall());
    write_auth_change(change, schema::Auth::ChangeParams::Builder(request));
    request.setPassword(as_text(change.password));
    return sdk::ask_for_outcome<bool>(kj::mv(request), is_done);
  };
  return without_flag(call_auth<bool>(*impl_->runtime, "change users or roles", Repeat::kNever, ask));
}

Result<AuthInfo> Client::show_auth(AuthSubject subject, std::string name) {
  const auto ask = [subject, name = std::move(name)](const sdk::Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.auth().showRequest();
    attempt.fill(request.initCall());
    request.setSubject(static_cast<schema::Auth::Subject>(subject));
    request.setName(as_text(name));
    return sdk::ask_for_page<AuthInfo>(kj::mv(request), cursor,
                                       [](auto view) { return read_auth_view<AuthInfo, Right>(view); });
  };
  const auto append = [](AuthInfo& all, AuthInfo page) {
    sdk::append_items(all.users, std::move(page.users));
    sdk::append_items(all.roles, std::move(page.roles));
  };
  return impl_->runtime->run<AuthInfo>([ask, append](sdk::Engine& engine) {
    return sdk::read_pages<AuthInfo>(engine, {"show users or roles", ask, append});
  });
}

Result<RightCheck> Client::check_right(std::string user, Right right) {
  const auto ask = [user = std::move(user), right = std::move(right)](const sdk::Attempt& attempt) {
    auto request = attempt.link.auth().checkRequest();
    attempt.fill(request.initCall());
    request.setUser(as_text(user));
    write_right(right, request.initRight());
    return sdk::ask_for_outcome<RightCheck>(kj::mv(request), [](auto ok) {
      return RightCheck{ok.getAllowed(), string_of(ok.getReason())};
    });
  };
  return call_auth<RightCheck>(*impl_->runtime, "check a permission", Repeat::kRead, ask);
}

Result<std::string> Client::log_in(std::string user, std::string password) {
  return impl_->runtime->run<std::string>(
      [user = std::move(user), password = std::move(password)](sdk::Engine& engine) {
        return sdk::log_in(engine.caller(), user, password, engine.call_deadline());
      });
}

Result<void> Client::log_out() {
  const auto ask = [](const sdk::Attempt& attempt) {
    auto request = attempt.link.auth().logOutRequest();
    attempt.fill(request.initCall());
    return sdk::ask_for_outcome<bool>(kj::mv(request), is_done);
  };
  return without_flag(call_auth<bool>(*impl_->runtime, "log out", Repeat::kHarmless, ask));
}

Result<std::string> Client::issue_token(std::string user, milliseconds ttl) {
  const auto ask = [user = std::move(user), ttl](const sdk::Attempt& attempt) {
    auto request = attempt.link.auth().issueTokenRequest();
    attempt.fill(request.initCall());
    request.setUser(as_text(user));
    request.setTtlMs(count_of(ttl));
    return sdk::ask_for_outcome<std::string>(kj::mv(request),
                                             [](auto ok) { return string_of(ok.getToken()); });
  };
  return call_auth<std::string>(*impl_->runtime, "issue a token", Repeat::kHarmless,
                                ask);  // one that is lost serves nobody
}

}  // namespace holdfast::client
