#include "rpc/auth/jwt_verifier.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text.h"

namespace holdfast::rpc {

namespace {

constexpr std::size_t kMaxWaitingJwts = 2048;
constexpr std::size_t kMaxWaitingJwtsPerHost = 256;
/// An issuer's clock may be ahead, and a client uses a new JWT immediately.
constexpr std::chrono::minutes kNotBeforeLeeway{1};
constexpr std::chrono::minutes kRejectionLogInterval{1};
constexpr std::size_t kMaxLoggedRejections = 100;

std::unexpected<Error> too_many_jwts() {
  return fail(Errc::kOverloaded, "too many JWTs are waiting to be verified; try again later");
}

std::string claim_text(const std::string& claim) { return '"' + abbreviated(claim, 256) + '"'; }

std::string seconds_text(milliseconds duration) {
  return std::to_string(std::chrono::ceil<std::chrono::seconds>(duration).count()) + " s";
}

bool has_audience(const Jwt& jwt, const std::string& audience) {
  return std::ranges::count(jwt.audiences, audience) > 0;
}

}  // namespace

void JwtVerifier::open(JwtLibrary& library, LogSink& logging) {
  library_ = &library;
  logging_ = &logging;
}

std::optional<Jwt> JwtVerifier::decode(const std::string& password) const {
  return library_ != nullptr ? library_->decode(password) : std::nullopt;
}

bool JwtVerifier::knows_issuer_of(const Jwt& jwt) const {
  return std::ranges::any_of(table().issuers().all(),
                             [&jwt](const auto& one) { return one.second.url == jwt.issuer; });
}

Error JwtVerifier::reject_issuer(const PasswordQueue::Source& source, const Jwt& jwt) {
  return reject(source,
                "no issuer has the URL " + claim_text(jwt.issuer) + "; add it with holdfast issuer add")
      .error();
}

void JwtVerifier::verify(Attempt attempt, Jwt jwt, Done done) {
  const PasswordQueue::Source source = attempt.source;
  if (std::ranges::count(kJwtAlgorithms, jwt.algorithm) == 0) {
    return done(reject(source, "the algorithm " + claim_text(jwt.algorithm) +
                                   " is not accepted; use RS, PS or ES with 256, 384 or 512 bits"));
  }
  if (jwt.has_critical_headers) return done(reject(source, "the header \"crit\" is not supported"));
  const auto of_host = waiting_by_host_.find(source.host);
  if (waiting_ >= kMaxWaitingJwts ||
      (of_host != waiting_by_host_.end() && of_host->second >= kMaxWaitingJwtsPerHost))
    return done(too_many_jwts());
  ++waiting_;
  ++waiting_by_host_[source.host];
  signatures_.add(
      source.host, source.user,
      [this, attempt = std::move(attempt), jwt = std::move(jwt), done = std::move(done)]() mutable {
        --waiting_;
        if (--waiting_by_host_.at(attempt.source.host) == 0) waiting_by_host_.erase(attempt.source.host);
        return start(std::move(attempt), std::move(jwt), std::move(done));
      });
}

bool JwtVerifier::has_subject(const std::string& user, const std::string& subject_name) const {
  const UserId id = table().id_of(user);
  return id && table().holder_of({}, {subject_name}) == id;
}

/// Several issuers can have the same URL, and even the same keys. The issuers that would accept the JWT come
/// first, and the others are tried only to report the right reason.
std::vector<JwtVerifier::Candidate> JwtVerifier::candidates_for(const std::string& user,
                                                                const Jwt& jwt) const {
  std::vector<Candidate> candidates;
  const WallTime now = node_.wall_time();
  for (const auto& [name, issuer] : table().issuers().all()) {
    if (issuer.url != jwt.issuer) continue;
    for (const auth::IssuerKey& key : issuer.keys) {
      if (key.is_valid_at(now) && (jwt.key_id.empty() || key.id == jwt.key_id))
        candidates.push_back({name, issuer.revision, issuer.audience, key});
    }
  }
  std::ranges::stable_sort(candidates, std::greater(), [&](const Candidate& one) {
    return std::pair(has_audience(jwt, one.audience),
                     has_subject(user, auth::subject_name(one.issuer, jwt.subject)));
  });
  if (candidates.size() > limits::kMaxIssuerKeys) candidates.resize(limits::kMaxIssuerKeys);
  return candidates;
}

bool JwtVerifier::start(Attempt attempt, Jwt jwt, Done done) {
  if (!attempt.is_wanted() || loop_.now() > attempt.deadline) {
    done(too_many_jwts());
    return false;
  }
  std::vector<Candidate> candidates = candidates_for(attempt.source.user, jwt);
  if (candidates.empty()) {
    done(
        reject(attempt.source, "the key " + claim_text(jwt.key_id) +
                                   " is unknown or retired; load the current keys with holdfast issuer add"));
    return false;
  }
  std::vector<std::string> jwks;
  jwks.reserve(candidates.size());
  for (const Candidate& candidate : candidates) jwks.push_back(candidate.key.jwk);
  library_->find_signer(
      std::move(attempt.password), std::move(jwks),
      [this, source = attempt.source, jwt = std::move(jwt), candidates = std::move(candidates),
       done = std::move(done)](Result<std::size_t> signer) mutable {
        if (!signer) {
          done(fail(signer.error()));
        } else if (*signer == candidates.size()) {
          done(reject(source, "the signature matches no key of the issuer"));
        } else {
          done(check_claims(source, jwt, candidates[*signer]));
        }
        signatures_.done();
      });
  return true;
}

/// The reasons reveal nothing about users, because only the holder of an authentic JWT gets this far, and the
/// last reason is the same for a user who does not exist.
Result<auth::VerifiedJwt> JwtVerifier::check_claims(const PasswordQueue::Source& source, const Jwt& jwt,
                                                    const Candidate& signer) {
  const WallTime now = node_.wall_time();
  if (!jwt.expires) return reject(source, "it has no expiry (a number in the claim \"exp\")");
  if (*jwt.expires <= now) return reject(source, "it expired " + seconds_text(now - *jwt.expires) + " ago");
  if (jwt.not_before && *jwt.not_before > now + kNotBeforeLeeway)
    return reject(source,
                  "it becomes valid in " + seconds_text(*jwt.not_before - now) + "; check the clocks");
  if (!has_audience(jwt, signer.audience)) {
    return reject(source, "its audience is " + claim_text(joined(jwt.audiences, ", ")) + ", but issuer " +
                              signer.issuer + " requires " + claim_text(signer.audience));
  }
  std::string name = auth::subject_name(signer.issuer, jwt.subject);
  if (!has_subject(source.user, name)) {
    return reject(source, "the subject " + claim_text(jwt.subject) + " of issuer " + signer.issuer +
                              " may not log in as this user; allow it with holdfast user subject");
  }
  const WallTime expires = signer.key.is_valid_at(*jwt.expires) ? *jwt.expires : signer.key.expires;
  return auth::VerifiedJwt{std::move(name), signer.revision, expires};
}

std::unexpected<Error> JwtVerifier::reject(const PasswordQueue::Source& source, const std::string& reason) {
  if (loop_.now() >= logged_since_ + kRejectionLogInterval) {
    logged_.clear();
    logged_since_ = loop_.now();
  }
  // An unknown name may be a secret that was typed into the wrong field.
  const std::string user = table().id_of(source.user) ? source.user : "(unknown)";
  const std::string kind = reason.substr(0, reason.find_first_of("\"0123456789"));
  if (logged_.size() < kMaxLoggedRejections && logged_.insert(source.host + ' ' + user + ' ' + kind).second)
    logging_->write(LogLevel::kWarn, "jwt_rejected",
                    {{"user", user}, {"host", source.host}, {"reason", reason}});
  return fail(Errc::kWrongPassword, "the JWT was rejected: " + reason);
}

}  // namespace holdfast::rpc
