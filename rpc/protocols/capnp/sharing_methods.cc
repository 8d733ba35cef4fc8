// The methods with which teams share a cluster: clients, quotas, and the cleanup of leases and runs.

#include "rpc/protocols/capnp/method_codec.h"
#include "schema/sharing.h"

namespace holdfast::rpc {

namespace {

void write_client_use(const ClientUse& row, schema::Cluster::ClientUse::Builder out) {
  out.setUser(as_text(row.user));
  out.setAddress(as_text(row.address));
  out.setLoad(row.load);
  out.setResource(as_text(row.resource));
  out.setRequestsPerMinute(row.requests_per_minute);
  out.setRejectedPerMinute(row.rejected_per_minute);
  out.setFailedLoginsPerMinute(row.failed_logins_per_minute);
  out.setReceivedPerSecond(row.received_per_second);
  out.setSentPerSecond(row.sent_per_second);
  out.setLoopMicrosPerSecond(row.loop_micros_per_second);
  out.setConnections(row.connections);
  out.setWatches(row.watches);
  out.setLeases(row.leases);
  out.setLogins(row.logins);
}

void write_prefix_use(const PrefixUse& row, schema::Cluster::PrefixUse::Builder out) {
  out.setKind(static_cast<schema::Auth::Kind>(row.kind));
  out.setPrefix(as_data(row.prefix));
  out.setUser(as_text(row.user));
  out.setAddress(as_text(row.address));
  out.setRequestsPerMinute(row.requests_per_minute);
}

void write_token_use(const TokenUse& row, schema::Cluster::TokenUse::Builder out) {
  out.setId(as_text(row.id));
  out.setUser(as_text(row.user));
  out.setAddress(as_text(row.address));
  out.setLastUsedMs(count_of(row.last_used));
  out.setExpiresMs(count_of(row.expires));
  out.setEnded(row.has_ended);
  out.setExpiring(row.is_expiring);
}

struct ClientsMethod : Translation<&schema::Cluster::Client::clientsRequest, ShowClients> {
  static ShowClients read(Params::Reader in) { return {string_of(in.getUser()), in.getLimit()}; }
  static void write(const ShowClients& request, Params::Builder out) {
    out.setUser(as_text(request.user));
    out.setLimit(request.limit);
  }
  static void fill(const ClientReport& report, schema::Cluster::Clients::Builder ok) {
    write_each(report.accounts, ok.initAccounts(size_of_list(report.accounts)), write_client_use);
    write_each(report.addresses, ok.initAddresses(size_of_list(report.addresses)), write_client_use);
    write_each(report.prefixes, ok.initPrefixes(size_of_list(report.prefixes)), write_prefix_use);
    write_each(report.tokens, ok.initTokens(size_of_list(report.tokens)), write_token_use);
    write_texts(report.missing, ok.initMissing(size_of_list(report.missing)));
  }
  static ClientReport parse(schema::Cluster::Clients::Reader ok) { return read_clients<ClientReport>(ok); }
};

struct SetQuotaMethod : Translation<&schema::Cluster::Client::setQuotaRequest, state::SetQuota> {
  static Result<state::SetQuota> read(Params::Reader in) {
    // A list of empty structs can claim any length without taking space.
    if (auto few = state::check_count("the quota", in.getScopes().size(), "scopes", state::kMaxQuotaScopes);
        !few)
      return fail(few.error());
    return state::SetQuota{string_of(in.getName()), {read_scopes(in), in.getBytes(), in.getWarn()}};
  }
  static void write(const state::SetQuota& request, Params::Builder out) {
    out.setName(as_text(request.name));
    write_scopes(request.quota.scopes, out);
    out.setBytes(request.quota.bytes);
    out.setWarn(request.quota.warns_only);
  }
};

struct RemoveQuotaMethod : Translation<&schema::Cluster::Client::removeQuotaRequest, state::RemoveQuota> {
  static state::RemoveQuota read(Params::Reader in) { return {string_of(in.getName())}; }
  static void write(const state::RemoveQuota& request, Params::Builder out) {
    out.setName(as_text(request.name));
  }
};

struct QuotasMethod : Translation<&schema::Cluster::Client::quotasRequest, ListQuotas> {
  static ListQuotas read(Params::Reader) { return {}; }
  static void write(const ListQuotas&, Params::Builder) {}
  static void fill(const QuotaList& list, schema::Cluster::QuotaList::Builder ok) {
    write_each(list.quotas, ok.initQuotas(size_of_list(list.quotas)), [](const ListedQuota& quota, auto out) {
      out.setName(as_text(quota.name));
      write_scopes(quota.scopes, out);
      out.setBytes(quota.bytes);
      out.setWarn(quota.warns_only);
      out.setUsedBytes(quota.used_bytes);
    });
  }
  static QuotaList parse(schema::Cluster::QuotaList::Reader ok) {
    QuotaList list;
    for (const auto quota : ok.getQuotas()) list.quotas.push_back(read_quota<ListedQuota>(quota));
    return list;
  }
};

struct RevokeManyMethod : Translation<&schema::Leases::Client::revokeManyRequest, state::RevokeLeases> {
  static Result<state::RevokeLeases> read(Params::Reader in) {
    if (auto few = state::check_count("the revocation", in.getLeases().size(), "leases",
                                      state::RevokeLeases::kMaxLeases);
        !few)
      return fail(few.error());
    state::RevokeLeases request{{}, in.getForce()};
    for (const std::uint64_t lease : in.getLeases()) request.leases.emplace_back(lease);
    return request;
  }
  static void write(const state::RevokeLeases& request, Params::Builder out) {
    write_leases(request.leases, out.initLeases(size_of_list(request.leases)));
    out.setForce(request.force);
  }
  static void fill(const state::Deleted& deleted, schema::Leases::Revoked::Builder ok) {
    ok.setRevision(deleted.revision.value());
    ok.setRevoked(deleted.count);
  }
  static state::Deleted parse(schema::Leases::Revoked::Reader ok) {
    return {Revision(ok.getRevision()), ok.getRevoked()};
  }
};

struct RunsMethod : Translation<&schema::Locks::Client::runsRequest, ListRuns> {
  static ListRuns read(Params::Reader in) { return {string_of(in.getPrefix())}; }
  static void write(const ListRuns& request, Params::Builder out) { out.setPrefix(as_text(request.prefix)); }
  static void fill(const RunList& list, schema::Locks::RunList::Builder ok) {
    write_each(list.runs, ok.initRuns(size_of_list(list.runs)), [](const ListedRun& run, auto out) {
      out.setLock(as_text(run.lock));
      out.setOnce(as_text(run.once));
      out.setOwner(as_text(run.owner));
      out.setAgeMs(count_of(run.age));
      out.setRemainingMs(count_of(run.remaining));
    });
  }
  static RunList parse(schema::Locks::RunList::Reader ok) {
    RunList list;
    for (const auto run : ok.getRuns()) list.runs.push_back(read_listed_run<ListedRun>(run));
    return list;
  }
};

struct ForgetRunsMethod : Translation<&schema::Locks::Client::forgetRunsRequest, state::ForgetRuns> {
  static state::ForgetRuns read(Params::Reader in) {
    return {string_of(in.getPrefix()), time_of(in.getOlderThanMs())};
  }
  static void write(const state::ForgetRuns& request, Params::Builder out) {
    out.setPrefix(as_text(request.prefix));
    out.setOlderThanMs(count_of(request.older_than));
  }
  static void fill(const state::Deleted& deleted, schema::Locks::Forgotten::Builder ok) {
    ok.setRevision(deleted.revision.value());
    ok.setForgotten(deleted.count);
    ok.setMore(deleted.more);
  }
  static state::Deleted parse(schema::Locks::Forgotten::Reader ok) {
    return {Revision(ok.getRevision()), ok.getForgotten(), ok.getMore()};
  }
};

}  // namespace

std::vector<ApiMethod> sharing_methods() {
  return {api_method<schema::Cluster, ClientsMethod>("clients"),
          api_method<schema::Cluster, SetQuotaMethod>("setQuota"),
          api_method<schema::Cluster, RemoveQuotaMethod>("removeQuota"),
          api_method<schema::Cluster, QuotasMethod>("quotas"),
          api_method<schema::Leases, RevokeManyMethod>("revokeMany"),
          api_method<schema::Locks, RunsMethod>("runs"),
          api_method<schema::Locks, ForgetRunsMethod>("forgetRuns")};
}

}  // namespace holdfast::rpc
