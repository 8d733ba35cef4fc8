#include <utility>

#include "base/right.h"
#include "client/cpp/calls/pages.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/client_impl.h"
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

std::vector<TokenInfo> read_token_list(schema::Auth::TokenList::Reader list) {
  std::vector<TokenInfo> tokens;
  for (const auto token : list.getTokens()) {
    const std::chrono::sys_time<milliseconds> expires{milliseconds(token.getExpiresMs())};
    tokens.push_back({string_of(token.getId()), token.getLogin(), expires, token.getCurrent()});
  }
  return tokens;
}

Result<void> send_revocation(sdk::Runtime& runtime, std::string user, std::string id, bool may_have_ended) {
  const auto ask = [user = std::move(user), id = std::move(id), may_have_ended](const sdk::Attempt& attempt) {
    auto request = attempt.link.auth().revokeTokenRequest();
    attempt.fill(request.initCall());
    request.setUser(as_text(user));
    request.setId(as_text(id));
    request.setEnded(may_have_ended);
    return sdk::ask_for_outcome<bool>(kj::mv(request), is_done);
  };
  return without_flag(call_auth<bool>(runtime, "revoke a token", Repeat::kNever, ask));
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
  const auto start = [user = std::move(user), password = std::move(password)](sdk::Engine& engine) {
    return sdk::log_in(engine.caller(), user, password, engine.call_deadline());
  };
  return impl_->runtime->run<sdk::LoginToken>(start).map(
      [](sdk::LoginToken token) { return std::move(token.text); });
}

Result<void> Client::log_out() {
  const auto ask = [](const sdk::Attempt& attempt) {
    auto request = attempt.link.auth().logOutRequest();
    attempt.fill(request.initCall());
    return sdk::ask_for_outcome<bool>(kj::mv(request), is_done);
  };
  const auto start = [ask](sdk::Engine& engine) {
    return engine.caller().call<bool>(
        sdk::for_any_release({"log out", Repeat::kHarmless, engine.call_deadline()}), ask);
  };
  return without_flag(impl_->runtime->run<bool>(start, holdfast::Errc::kUnknown));
}

Result<void> Client::change_password(std::string user, std::string current_password,
                                     std::string new_password) {
  const auto ask = [user, current = std::move(current_password), new_password](const sdk::Attempt& attempt) {
    auto request = attempt.link.auth().changePasswordRequest();
    attempt.fill(request.initCall());
    request.setUser(as_text(user));
    request.setCurrentPassword(as_text(current));
    request.setNewPassword(as_text(new_password));
    return sdk::ask_for_outcome<bool>(kj::mv(request), is_done);
  };
  const auto start = [ask, user = std::move(user), password = std::move(new_password)](sdk::Engine& engine) {
    const sdk::Request about{.what = "change the password",
                             .repeat = Repeat::kNever,
                             .deadline = engine.call_deadline(),
                             .is_login = true};
    return engine.caller()
        .call<bool>(about, ask)
        .then([&engine, user, password](holdfast::Result<bool> done) {
          if (done) engine.login().password_changed(user, password);
          return done;
        });
  };
  return without_flag(impl_->runtime->run<bool>(start, holdfast::Errc::kUnknown));
}

Result<std::string> Client::issue_token(std::string user, milliseconds ttl) {
  return issue_token_with_id(std::move(user), ttl).map([](IssuedToken issued) {
    return std::move(issued.token);
  });
}

Result<IssuedToken> Client::issue_token_with_id(std::string user, milliseconds ttl) {
  const auto ask = [user = std::move(user), ttl](const sdk::Attempt& attempt) {
    auto request = attempt.link.auth().issueTokenRequest();
    attempt.fill(request.initCall());
    request.setUser(as_text(user));
    request.setTtlMs(count_of(ttl));
    return sdk::ask_for_outcome<IssuedToken>(kj::mv(request), [](auto ok) {
      return IssuedToken{string_of(ok.getToken()), string_of(ok.getId())};
    });
  };
  return call_auth<IssuedToken>(*impl_->runtime, "issue a token", Repeat::kHarmless,
                                ask);  // one that is lost serves nobody
}

Result<std::vector<TokenInfo>> Client::list_tokens(std::string user) {
  using Tokens = std::vector<TokenInfo>;
  const auto ask = [user = std::move(user)](const sdk::Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.auth().listTokensRequest();
    attempt.fill(request.initCall());
    request.setUser(as_text(user));
    return sdk::ask_for_page<Tokens>(kj::mv(request), cursor, read_token_list);
  };
  return impl_->runtime->run<Tokens>([ask](sdk::Engine& engine) {
    return sdk::read_pages<Tokens>(engine, {"list tokens", ask, sdk::append_items<TokenInfo>});
  });
}

Result<void> Client::revoke_token(std::string user, std::string id) {
  return send_revocation(*impl_->runtime, std::move(user), std::move(id), /*may_have_ended=*/false);
}

Result<void> Client::revoke_ended_token(std::string user, std::string id) {
  return send_revocation(*impl_->runtime, std::move(user), std::move(id), /*may_have_ended=*/true);
}

}  // namespace holdfast::client
