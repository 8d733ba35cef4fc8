#include "rpc/protocols/capnp/conversions.h"
#include "rpc/protocols/capnp/method_codec.h"
#include "schema/auth.h"
#include "schema/sharing.h"

namespace holdfast::rpc {

namespace {

using schema::Auth;

struct AnsweredWithToken {
  static void fill(const IssuedToken& token, Auth::Token::Builder ok) {
    ok.setToken(as_text(token.text));
    ok.setId(as_text(token.id));
    ok.setRefreshAfterMs(count_of(token.refresh_after));
  }
  static IssuedToken parse(Auth::Token::Reader ok) {
    return {string_of(ok.getToken()), string_of(ok.getId()), time_of(ok.getRefreshAfterMs())};
  }
};

struct LogInMethod : Translation<&Auth::Client::logInRequest, LogIn, AnsweredWithToken> {
  static LogIn read(Params::Reader in) {
    return {string_of(in.getUser()), string_of(in.getPassword()), in.getReuse()};
  }
  static void write(const LogIn& asked, Params::Builder out) {
    out.setUser(as_text(asked.user));
    out.setPassword(as_text(asked.password));
    out.setReuse(asked.reuse);
  }
};

struct LogOutMethod : Translation<&Auth::Client::logOutRequest, LogOut> {
  static LogOut read(Params::Reader) { return {}; }
  static void write(const LogOut&, Params::Builder) {}
};

struct IssueTokenMethod : Translation<&Auth::Client::issueTokenRequest, IssueToken, AnsweredWithToken> {
  static IssueToken read(Params::Reader in) { return {string_of(in.getUser()), time_of(in.getTtlMs())}; }
  static void write(const IssueToken& asked, Params::Builder out) {
    out.setUser(as_text(asked.user));
    out.setTtlMs(count_of(asked.ttl));
  }
};

struct ChangeAuthMethod : Translation<&Auth::Client::changeRequest, ChangeAuth> {
  static Result<ChangeAuth> read(Params::Reader in) {
    // Before anything is allocated: a list of empty structs takes no room in a message.
    const std::size_t grants = std::size_t{in.getItems().size()} + in.getRights().size();
    if (auto fits = state::check_count("the change", grants, "grants", limits::kMaxGrants); !fits)
      return fail(fits.error());
    return ChangeAuth{read_auth_change<auth::Change>(in), string_of(in.getPassword())};
  }
  static void write(const ChangeAuth& asked, Params::Builder out) {
    write_auth_change(asked.change, out);
    out.setPassword(as_text(asked.password));
  }
};

struct ShowAuthMethod : Translation<&Auth::Client::showRequest, ShowAuth> {
  static ShowAuth read(Params::Reader in) {
    return {read_enum<ShowAuth::Subject>(in.getSubject()), string_of(in.getName())};
  }
  static void write(const ShowAuth& asked, Params::Builder out) {
    out.setSubject(static_cast<Auth::Subject>(asked.subject));
    out.setName(as_text(asked.name));
  }
  static void fill(const AuthView& view, Auth::View::Builder ok) { write_auth_view(view, ok); }
  static AuthView parse(Auth::View::Reader ok) { return read_auth_view<AuthView, Right>(ok); }
};

struct CheckRightMethod : Translation<&Auth::Client::checkRequest, CheckRight> {
  static CheckRight read(Params::Reader in) { return {string_of(in.getUser()), read_right(in.getRight())}; }
  static void write(const CheckRight& asked, Params::Builder out) {
    out.setUser(as_text(asked.user));
    write_right(asked.right, out.initRight());
  }
  static void fill(const RightVerdict& verdict, Auth::Verdict::Builder ok) {
    ok.setAllowed(verdict.allowed);
    ok.setReason(as_text(verdict.reason));
  }
  static RightVerdict parse(Auth::Verdict::Reader ok) { return {ok.getAllowed(), string_of(ok.getReason())}; }
};

struct ListTokensMethod : Translation<&Auth::Client::listTokensRequest, ListTokens> {
  static ListTokens read(Params::Reader in) { return {string_of(in.getUser())}; }
  static void write(const ListTokens& asked, Params::Builder out) { out.setUser(as_text(asked.user)); }
  static void fill(const TokenList& list, Auth::TokenList::Builder ok) {
    auto tokens = ok.initTokens(static_cast<unsigned>(list.tokens.size()));
    for (unsigned i = 0; i < tokens.size(); ++i) {
      tokens[i].setId(as_text(list.tokens[i].id));
      tokens[i].setLogin(list.tokens[i].is_login);
      tokens[i].setExpiresMs(count_of(list.tokens[i].expires));
      tokens[i].setCurrent(list.tokens[i].is_current);
    }
  }
  static TokenList parse(Auth::TokenList::Reader ok) {
    TokenList list;
    for (const auto token : ok.getTokens()) {
      list.tokens.push_back(
          {string_of(token.getId()), token.getLogin(), time_of(token.getExpiresMs()), token.getCurrent()});
    }
    return list;
  }
};

struct RevokeTokenMethod : Translation<&Auth::Client::revokeTokenRequest, state::RevokeToken> {
  static Request read(Params::Reader in) {
    return {string_of(in.getUser()), string_of(in.getId()), in.getEnded()};
  }
  static void write(const Request& asked, Params::Builder out) {
    out.setUser(as_text(asked.user));
    out.setId(as_text(asked.id));
    out.setEnded(asked.may_have_ended);
  }
};

struct ChangePasswordMethod : Translation<&Auth::Client::changePasswordRequest, ChangePassword> {
  static ChangePassword read(Params::Reader in) {
    return {string_of(in.getUser()), string_of(in.getCurrentPassword()), string_of(in.getNewPassword())};
  }
  static void write(const ChangePassword& asked, Params::Builder out) {
    out.setUser(as_text(asked.user));
    out.setCurrentPassword(as_text(asked.current_password));
    out.setNewPassword(as_text(asked.new_password));
  }
};

struct SetIssuerMethod : Translation<&Auth::Client::setIssuerRequest, LoadIssuer> {
  static LoadIssuer read(Params::Reader in) {
    return {string_of(in.getName()), string_of(in.getUrl()), string_of(in.getAudience()),
            string_of(in.getKeys()), time_of(in.getOverlapMs())};
  }
  static void write(const LoadIssuer& asked, Params::Builder out) {
    out.setName(as_text(asked.name));
    out.setUrl(as_text(asked.url));
    out.setAudience(as_text(asked.audience));
    out.setKeys(as_text(asked.key_set));
    out.setOverlapMs(count_of(asked.overlap));
  }
};

struct RemoveIssuerMethod : Translation<&Auth::Client::removeIssuerRequest, state::RemoveIssuer> {
  static Request read(Params::Reader in) { return {string_of(in.getName()), string_of(in.getKeyId())}; }
  static void write(const Request& asked, Params::Builder out) {
    out.setName(as_text(asked.name));
    out.setKeyId(as_text(asked.key_id));
  }
};

struct IssuersMethod : Translation<&Auth::Client::issuersRequest, ListIssuers> {
  static ListIssuers read(Params::Reader) { return {}; }
  static void write(const ListIssuers&, Params::Builder) {}
  static void fill(const IssuerList& list, Auth::IssuerList::Builder ok) {
    const auto write_key = [](const IssuerList::Key& key, Auth::IssuerKey::Builder out) {
      out.setId(as_text(key.id));
      out.setExpiresMs(count_of(key.expires));
    };
    write_each(list.issuers, ok.initIssuers(size_of_list(list.issuers)),
               [&](const IssuerList::Issuer& issuer, Auth::Issuer::Builder out) {
                 out.setName(as_text(issuer.name));
                 out.setUrl(as_text(issuer.url));
                 out.setAudience(as_text(issuer.audience));
                 write_each(issuer.keys, out.initKeys(size_of_list(issuer.keys)), write_key);
               });
  }
  static IssuerList parse(Auth::IssuerList::Reader ok) { return {read_issuers<IssuerList::Issuer>(ok)}; }
};

}  // namespace

std::vector<ApiMethod> auth_methods() {
  return {api_method<Auth, LogInMethod>("logIn"),
          api_method<Auth, LogOutMethod>("logOut"),
          api_method<Auth, IssueTokenMethod>("issueToken"),
          api_method<Auth, ChangeAuthMethod>("change"),
          api_method<Auth, ShowAuthMethod>("show"),
          api_method<Auth, CheckRightMethod>("check"),
          api_method<Auth, ListTokensMethod>("listTokens"),
          api_method<Auth, RevokeTokenMethod>("revokeToken"),
          api_method<Auth, ChangePasswordMethod>("changePassword"),
          api_method<Auth, SetIssuerMethod>("setIssuer"),
          api_method<Auth, RemoveIssuerMethod>("removeIssuer"),
          api_method<Auth, IssuersMethod>("issuers")};
}

}  // namespace holdfast::rpc
