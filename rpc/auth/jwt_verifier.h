#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "auth/issuer.h"
#include "base/logging.h"
#include "node/node.h"
#include "rpc/auth/hash_queue.h"
#include "rpc/auth/jwt_library.h"
#include "rpc/auth/password_queue.h"

namespace holdfast::rpc {

/// Decides whether a JWT may log in as a user. Signatures have their own queue and thread, so JWTs and
/// passwords never wait for each other. Thread: the loop's.
class JwtVerifier {
 public:
  using Attempt = PasswordQueue::Attempt;
  using Done = Callback<void(Result<auth::VerifiedJwt>)>;

  JwtVerifier(Loop& loop, const node::Node& node) : loop_(loop), node_(node) {}

  /// Both outlive the verifier. Without them, no text is a JWT.
  void open(JwtLibrary& library, LogSink& logging);
  JwtLibrary* library() const { return library_; }

  /// Returns: nullopt if the password is not a JWT.
  std::optional<Jwt> decode(const std::string& password) const;
  bool knows_issuer_of(const Jwt& jwt) const;
  /// The error for a JWT whose issuer is not known. Logs the rejection.
  Error reject_issuer(const PasswordQueue::Source& source, const Jwt& jwt);

  /// `jwt` is the decoded password of the attempt. `done` may run before the function returns.
  /// Errors: kWrongPassword with the reason, which is also logged; kOverloaded.
  void verify(Attempt attempt, Jwt jwt, Done done);

 private:
  /// A key that may have signed the JWT, with its issuer's settings at the start of the verification.
  struct Candidate {
    std::string issuer;
    std::uint64_t revision;
    std::string audience;
    auth::IssuerKey key;
  };

  const auth::AuthTable& table() const { return node_.machine().auth(); }
  bool has_subject(const std::string& user, const std::string& subject_name) const;
  std::vector<Candidate> candidates_for(const std::string& user, const Jwt& jwt) const;
  /// Returns: true if a signature is being checked.
  bool start(Attempt attempt, Jwt jwt, Done done);
  Result<auth::VerifiedJwt> check_claims(const PasswordQueue::Source& source, const Jwt& jwt,
                                         const Candidate& signer);
  std::unexpected<Error> reject(const PasswordQueue::Source& source, const std::string& reason);

  Loop& loop_;
  const node::Node& node_;
  JwtLibrary* library_ = nullptr;
  LogSink* logging_ = nullptr;
  HashQueue signatures_;
  std::size_t waiting_ = 0;
  std::map<std::string, std::size_t> waiting_by_host_;
  std::set<std::string> logged_;  // the rejections since logged_since_
  Instant logged_since_ = Instant::min();
};

}  // namespace holdfast::rpc
