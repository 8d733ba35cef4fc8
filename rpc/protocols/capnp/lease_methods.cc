#include "rpc/protocols/capnp/conversions.h"
#include "rpc/protocols/capnp/member_messages.h"
#include "rpc/protocols/capnp/method_codec.h"
#include "schema/lease.h"

namespace holdfast::rpc {

namespace {

using Leases = schema::Leases;

struct GrantMethod : Translation<&Leases::Client::grantRequest, state::GrantLease> {
  static state::GrantLease read(Params::Reader params) {
    return {time_of(params.getTtlMs()), LeaseId(params.getLease())};
  }
  static void write(const state::GrantLease& grant, Params::Builder params) {
    params.setTtlMs(count_of(grant.ttl));
    params.setLease(grant.id.value());
  }
  static void fill(const state::LeaseGranted& granted, Leases::Granted::Builder ok) {
    ok.setLease(granted.lease.value());
    ok.setTtlMs(count_of(granted.ttl));
    ok.setFeatureLevel(granted.feature_level);
  }
  static state::LeaseGranted parse(Leases::Granted::Reader ok) {
    return {LeaseId(ok.getLease()), time_of(ok.getTtlMs()), ok.getFeatureLevel()};
  }
};

struct RevokeMethod : Translation<&Leases::Client::revokeRequest, state::RevokeLease> {
  static state::RevokeLease read(Params::Reader params) {
    return {LeaseId(params.getLease()), read_given_reason(params)};
  }
  static void write(const state::RevokeLease& revoke, Params::Builder params) {
    write_end_reason(revoke.reason, params);
    params.setLease(revoke.lease.value());
  }
};

struct KeepAliveMethod : Translation<&Leases::Client::keepAliveRequest, KeepAlive> {
  static Result<KeepAlive> read(auto params) {
    // A list of empty structs can claim any length without taking space.
    if (auto few =
            state::check_count("the renewal", params.getClaims().size(), "claims", limits::kMaxLeasesPerCall);
        !few)
      return fail(few.error());
    KeepAlive request;
    for (const auto claim : params.getClaims())
      request.claims.push_back(
          {claim.getAttempt(), Token(claim.getToken()), claim.getDowngrading(), claim.getFinished()});
    for (const std::uint64_t lease : params.getLeases()) request.leases.emplace_back(lease);
    return request;
  }
  static void write(const KeepAlive& request, Params::Builder params) {
    write_renewal(request.leases, request.claims, params);
  }
  static std::size_t words(const KeptAlive& kept) {
    return kept.ttls.size() + kept.ended.size() + (kept.instances.size() + 1) / 2 + kept.sequences.size() +
           2 * kept.claims.size();
  }
  static void fill(const KeptAlive& kept, Leases::KeptAlive::Builder ok) {
    auto ttls = ok.initTtlMs(static_cast<unsigned>(kept.ttls.size()));
    for (unsigned i = 0; i < ttls.size(); ++i) ttls.set(i, count_of(kept.ttls[i]));
    auto instances = ok.initInstances(static_cast<unsigned>(kept.instances.size()));
    for (unsigned i = 0; i < instances.size(); ++i) instances.set(i, kept.instances[i]);
    ok.setFeatureLevel(kept.feature_level);
    ok.setRevision(kept.revision.value());
    auto sequences = ok.initSequences(static_cast<unsigned>(kept.sequences.size()));
    for (unsigned i = 0; i < sequences.size(); ++i) sequences.set(i, kept.sequences[i]);
    auto claims = ok.initClaims(static_cast<unsigned>(kept.claims.size()));
    for (unsigned i = 0; i < claims.size(); ++i) {
      claims[i].setStatus(static_cast<Leases::ClaimStatus>(kept.claims[i].status));
      claims[i].setToken(kept.claims[i].token.value());
    }
    if (kept.ended.empty()) return;
    auto ended = ok.initEnded(static_cast<unsigned>(kept.ended.size()));
    for (unsigned i = 0; i < ended.size(); ++i) ended.set(i, kept.ended[i].value());
  }
  static KeptAlive parse(Leases::KeptAlive::Reader ok) {
    KeptAlive kept;
    for (const std::uint64_t ttl : ok.getTtlMs()) kept.ttls.push_back(time_of(ttl));
    for (const std::uint64_t lease : ok.getEnded()) kept.ended.emplace_back(lease);
    for (const std::uint32_t instances : ok.getInstances()) kept.instances.push_back(instances);
    kept.feature_level = ok.getFeatureLevel();
    kept.revision = Revision(ok.getRevision());
    for (const std::uint64_t sequence : ok.getSequences()) kept.sequences.push_back(sequence);
    for (const auto claim : ok.getClaims()) kept.claims.push_back(read_verdict(claim));
    return kept;
  }
};

struct MergedKeepAliveMethod
    : Translation<&schema::Internal::Client::mergedKeepAliveRequest, MergedKeepAlive> {
  static Result<MergedKeepAlive> read(Params::Reader params) {
    auto all = KeepAliveMethod::read(params);
    if (!all) return fail(std::move(all.error()));
    if (params.getParts().size() > all->leases.size())
      return fail(Errc::kInvalidArgument, "a merged renewal has more parts than leases");
    MergedKeepAlive merged{*std::move(all), {}};
    for (const auto part : params.getParts()) {
      merged.parts.push_back(
          {part.hasCaller() ? std::make_shared<Caller>(read_caller(part.getCaller())) : nullptr,
           part.getLeases()});
    }
    return merged;
  }
  static void write(const MergedKeepAlive& merged, Params::Builder params) {
    write_renewal(merged.all.leases, merged.all.claims, params);
    auto parts = params.initParts(static_cast<unsigned>(merged.parts.size()));
    for (unsigned i = 0; i < parts.size(); ++i) {
      if (merged.parts[i].caller) write_caller(*merged.parts[i].caller, parts[i].initCaller());
      parts[i].setLeases(merged.parts[i].leases);
    }
  }
  static void fill(const MergedKeptAlive& kept, schema::Internal::MergedKeptAlive::Builder ok) {
    KeepAliveMethod::fill(kept.all, ok.initAll());
    auto parts = ok.initParts(static_cast<unsigned>(kept.parts.size()));
    for (unsigned i = 0; i < parts.size(); ++i) {
      parts[i].setIsDecided(kept.parts[i].is_decided);
      parts[i].setTokenUser(kept.parts[i].token_user.value());
    }
  }
  static MergedKeptAlive parse(schema::Internal::MergedKeptAlive::Reader ok) {
    MergedKeptAlive kept{KeepAliveMethod::parse(ok.getAll()), {}};
    for (const auto part : ok.getParts())
      kept.parts.push_back({part.getIsDecided(), UserId(part.getTokenUser())});
    return kept;
  }
};

struct ShowLeaseMethod : Translation<&Leases::Client::showRequest, ShowLease> {
  static ShowLease read(Params::Reader params) { return {LeaseId(params.getLease())}; }
  static void write(const ShowLease& show, Params::Builder params) { params.setLease(show.lease.value()); }
  static void fill(const LeaseDetails& lease, Leases::Lease::Builder ok) { write_lease(lease, ok); }
  static LeaseDetails parse(Leases::Lease::Reader ok) { return read_lease<LeaseDetails>(ok); }
};

struct ListMethod : Translation<&Leases::Client::listRequest, ListLeases> {
  static ListLeases read(Params::Reader) { return {}; }
  static void write(const ListLeases&, Params::Builder) {}
  static void fill(const LeaseList& list, Leases::LeaseList::Builder ok) {
    ok.setRevision(list.revision.value());
    auto leases = ok.initLeases(static_cast<unsigned>(list.leases.size()));
    for (unsigned i = 0; i < leases.size(); ++i) write_lease(list.leases[i], leases[i]);
  }
  static LeaseList parse(Leases::LeaseList::Reader ok) {
    LeaseList list{{}, Revision(ok.getRevision())};
    for (const auto lease : ok.getLeases()) list.leases.push_back(read_lease<LeaseDetails>(lease));
    return list;
  }
};

}  // namespace

std::vector<ApiMethod> lease_methods() {
  return {api_method<Leases, GrantMethod>("grant"),
          api_method<Leases, KeepAliveMethod>("keepAlive"),
          api_method<Leases, RevokeMethod>("revoke"),
          api_method<Leases, ShowLeaseMethod>("show"),
          api_method<Leases, ListMethod>("list"),
          api_method<schema::Internal, MergedKeepAliveMethod>("mergedKeepAlive")};
}

}  // namespace holdfast::rpc
