#include "rpc/capnp/conversions.h"
#include "rpc/capnp/method_codec.h"
#include "schema/auth.h"

namespace holdfast::rpc {

namespace {

using schema::Auth;

struct AnsweredWithToken {
  static void fill(const IssuedToken& token, Auth::Token::Builder ok) { ok.setToken(as_text(token.text)); }
  static IssuedToken parse(Auth::Token::Reader ok) { return {string_of(ok.getToken())}; }
};

struct LogInMethod : AnsweredWithToken {
  using Params = Auth::LogInParams;
  using Results = Auth::LogInResults;
  using Request = LogIn;

  static LogIn read(Params::Reader in) {
    return {string_of(in.getUser()), string_of(in.getPassword()), in.getReuse()};
  }
  static void write(const LogIn& asked, Params::Builder out) {
    out.setUser(as_text(asked.user));
    out.setPassword(as_text(asked.password));
    out.setReuse(asked.reuse);
  }
};

struct LogOutMethod : AnsweredWithRevision {
  using Params = Auth::LogOutParams;
  using Results = Auth::LogOutResults;
  using Request = LogOut;

  static LogOut read(Params::Reader) { return {}; }
  static void write(const LogOut&, Params::Builder) {}
};

struct IssueTokenMethod : AnsweredWithToken {
  using Params = Auth::IssueTokenParams;
  using Results = Auth::IssueTokenResults;
  using Request = IssueToken;

  static IssueToken read(Params::Reader in) { return {string_of(in.getUser()), time_of(in.getTtlMs())}; }
  static void write(const IssueToken& asked, Params::Builder out) {
    out.setUser(as_text(asked.user));
    out.setTtlMs(count_of(asked.ttl));
  }
};

struct ChangeAuthMethod : AnsweredWithRevision {
  using Params = Auth::ChangeParams;
  using Results = Auth::ChangeResults;
  using Request = ChangeAuth;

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

struct ShowAuthMethod {
  using Params = Auth::ShowParams;
  using Results = Auth::ShowResults;
  using Request = ShowAuth;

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

struct CheckRightMethod {
  using Params = Auth::CheckParams;
  using Results = Auth::CheckResults;
  using Request = CheckRight;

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

}  // namespace

std::vector<ApiMethod> auth_methods() {
  return {api_method<Auth, LogInMethod>("logIn"),           api_method<Auth, LogOutMethod>("logOut"),
          api_method<Auth, IssueTokenMethod>("issueToken"), api_method<Auth, ChangeAuthMethod>("change"),
          api_method<Auth, ShowAuthMethod>("show"),         api_method<Auth, CheckRightMethod>("check")};
}

}  // namespace holdfast::rpc
