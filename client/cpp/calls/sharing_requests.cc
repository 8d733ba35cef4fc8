#include <algorithm>
#include <span>
#include <utility>

#include "client/cpp/calls/pages.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/client_impl.h"
#include "schema/rule.h"
#include "schema/sharing.h"

namespace holdfast::client {

namespace {

constexpr std::size_t kMaxLeasesPerRevocation = 1000;

struct ForgottenRuns {
  std::uint64_t count = 0;
  bool more = false;
};

/// `ask(attempt)` makes the exchange of one attempt.
template <typename T, typename Ask>
Result<T> call_sharing(sdk::Runtime& runtime, const char* what, session::Repeat repeat, Ask ask) {
  const auto start = [what, repeat, ask = std::move(ask)](sdk::Engine& engine) {
    return engine.caller().call<T>({what, repeat, engine.call_deadline()}, ask);
  };
  const bool is_read = repeat == session::Repeat::kRead;
  return runtime.run<T>(start, is_read ? holdfast::Errc::kCancelled : holdfast::Errc::kUnknown);
}

template <typename Item, typename Ask>
Result<std::vector<Item>> list_sharing(sdk::Runtime& runtime, const char* what, Ask ask) {
  const auto start = [what, ask = std::move(ask)](sdk::Engine& engine) {
    return sdk::read_pages<std::vector<Item>>(engine, {what, ask, sdk::append_items<Item>});
  };
  return runtime.run<std::vector<Item>>(start);
}

/// Unlike read_clients(), converts the times of the tokens to time points.
ClientReport read_client_report(schema::Cluster::Clients::Reader in) {
  struct WireToken {
    std::string id;
    std::string user;
    std::string address;
    milliseconds last_used;
    milliseconds expires;
    bool has_ended;
    bool is_expiring;
  };
  struct WireReport {
    std::vector<ClientUse> accounts;
    std::vector<ClientUse> addresses;
    std::vector<PrefixUse> prefixes;
    std::vector<WireToken> tokens;
    std::vector<std::string> missing;
  };
  using Time = std::chrono::sys_time<milliseconds>;
  auto wire = read_clients<WireReport>(in);
  ClientReport report{std::move(wire.accounts),
                      std::move(wire.addresses),
                      std::move(wire.prefixes),
                      {},
                      std::move(wire.missing)};
  for (const WireToken& token : wire.tokens) {
    report.tokens.push_back({token.id, token.user, token.address, Time(token.last_used), Time(token.expires),
                             token.has_ended, token.is_expiring});
  }
  return report;
}

}  // namespace

Result<std::uint16_t> Client::feature_level() {
  const auto ask = [](const sdk::Attempt& attempt) {
    return sdk::ask<std::uint16_t>(attempt.link.cluster().selfRequest(),
                                   [](auto results) { return results.getMember().getFeatureLevel(); });
  };
  return call_sharing<std::uint16_t>(*impl_->runtime, "get the feature level", session::Repeat::kRead, ask);
}

Result<ClientReport> Client::clients(ClientsOptions options) {
  const auto ask = [options = std::move(options)](const sdk::Attempt& attempt) {
    auto request = attempt.link.cluster().clientsRequest();
    attempt.fill(request.initCall());
    request.setUser(as_text(options.user));
    request.setLimit(options.limit);
    return sdk::ask_for_outcome<ClientReport>(kj::mv(request), read_client_report);
  };
  return call_sharing<ClientReport>(*impl_->runtime, "list the clients", session::Repeat::kRead, ask);
}

Result<WatcherPage> Client::watchers(WatchersOptions options) {
  const auto ask = [options = std::move(options)](const sdk::Attempt& attempt) {
    auto request = attempt.link.cluster().watchersRequest();
    attempt.fill(request.initCall());
    auto ranges = request.initKeys(size_of_list(options.keys) + size_of_list(options.prefixes));
    unsigned next = 0;
    for (const std::string& key : options.keys) sdk::KeyRange::of_key(key).fill(ranges[next++]);
    for (const std::string& prefix : options.prefixes) sdk::KeyRange::of_prefix(prefix).fill(ranges[next++]);
    request.setService(as_text(options.service));
    request.setRevision(options.revision);
    request.setProblemsOnly(options.problems_only);
    request.initPage().setCursor(as_text(options.cursor));
    request.getPage().setLimit(options.limit);
    return sdk::ask_for_outcome<WatcherPage>(kj::mv(request), [](auto ok) {
      auto page = read_watchers<WatcherPage>(ok);
      page.next = string_of(ok.getPage().getNext());
      return page;
    });
  };
  return call_sharing<WatcherPage>(*impl_->runtime, "list the watchers", session::Repeat::kRead, ask);
}

Result<void> Client::set_quota(Quota quota) {
  const auto ask = [quota = std::move(quota)](const sdk::Attempt& attempt) {
    auto request = attempt.link.cluster().setQuotaRequest();
    attempt.fill(request.initCall());
    request.setName(as_text(quota.name));
    write_scopes(quota.scopes, schema::Cluster::SetQuotaParams::Builder(request));
    request.setBytes(quota.bytes);
    request.setWarn(quota.warns_only);
    return sdk::ask_for_outcome<bool>(kj::mv(request), [](auto) { return true; });
  };
  return call_sharing<bool>(*impl_->runtime, "set a quota", session::Repeat::kNever, ask).map([](bool) {});
}

Result<void> Client::remove_quota(std::string name) {
  const auto ask = [name = std::move(name)](const sdk::Attempt& attempt) {
    auto request = attempt.link.cluster().removeQuotaRequest();
    attempt.fill(request.initCall());
    request.setName(as_text(name));
    return sdk::ask_for_outcome<bool>(kj::mv(request), [](auto) { return true; });
  };
  return call_sharing<bool>(*impl_->runtime, "remove a quota", session::Repeat::kNever, ask).map([](bool) {});
}

Result<std::vector<Quota>> Client::quotas() {
  const auto ask = [](const sdk::Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.cluster().quotasRequest();
    attempt.fill(request.initCall());
    return sdk::ask_for_page<std::vector<Quota>>(kj::mv(request), cursor, [](auto list) {
      std::vector<Quota> page;
      for (const auto quota : list.getQuotas()) page.push_back(read_quota<Quota>(quota));
      return page;
    });
  };
  return list_sharing<Quota>(*impl_->runtime, "list the quotas", ask);
}

Result<void> Client::set_rule(Rule rule) {
  const auto ask = [rule = std::move(rule)](const sdk::Attempt& attempt) {
    auto request = attempt.link.config().setRuleRequest();
    attempt.fill(request.initCall());
    auto range = request.initRule().initRange();
    range.setBegin(as_data(rule.begin));
    range.setEnd(as_data(rule.end));
    write_rule(rule, request.getRule());
    return sdk::ask_for_outcome<bool>(kj::mv(request), [](auto) { return true; });
  };
  return call_sharing<bool>(*impl_->runtime, "set a rule", session::Repeat::kNever, ask).map([](bool) {});
}

Result<void> Client::remove_rule(std::string begin, std::string end) {
  const auto ask = [begin = std::move(begin), end = std::move(end)](const sdk::Attempt& attempt) {
    auto request = attempt.link.config().removeRuleRequest();
    attempt.fill(request.initCall());
    request.initRange().setBegin(as_data(begin));
    request.getRange().setEnd(as_data(end));
    return sdk::ask_for_outcome<bool>(kj::mv(request), [](auto) { return true; });
  };
  return call_sharing<bool>(*impl_->runtime, "remove a rule", session::Repeat::kNever, ask).map([](bool) {});
}

Result<std::vector<Rule>> Client::rules(std::string prefix) {
  const auto ask = [prefix = std::move(prefix)](const sdk::Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.config().rulesRequest();
    attempt.fill(request.initCall());
    request.setPrefix(as_data(prefix));
    return sdk::ask_for_page<std::vector<Rule>>(kj::mv(request), cursor, [](auto list) {
      std::vector<Rule> page;
      for (const auto in : list.getRules()) {
        Rule& rule = page.emplace_back(read_rule<Rule>(in));
        rule.begin = string_of(in.getRange().getBegin());
        rule.end = string_of(in.getRange().getEnd());
      }
      return page;
    });
  };
  return list_sharing<Rule>(*impl_->runtime, "list the rules", ask);
}

Result<std::uint64_t> Client::revoke_leases(const std::vector<LeaseId>& leases, RevokeOptions options) {
  std::uint64_t revoked = 0;
  for (std::span rest(leases); !rest.empty();) {
    const auto batch = rest.first(std::min(rest.size(), kMaxLeasesPerRevocation));
    rest = rest.subspan(batch.size());
    const auto ask = [ids = std::vector(batch.begin(), batch.end()), options](const sdk::Attempt& attempt) {
      auto request = attempt.link.leases().revokeManyRequest();
      attempt.fill(request.initCall());
      auto list = request.initLeases(size_of_list(ids));
      for (unsigned i = 0; i < list.size(); ++i) list.set(i, ids[i].value);
      request.setForce(options.force);
      return sdk::ask_for_outcome<std::uint64_t>(kj::mv(request), [](auto ok) { return ok.getRevoked(); });
    };
    auto count =
        call_sharing<std::uint64_t>(*impl_->runtime, "revoke leases in bulk", session::Repeat::kNever, ask);
    if (!count) {
      if (revoked > 0)
        count.error().message += "; " + std::to_string(revoked) + " leases were revoked before";
      return count;
    }
    revoked += *count;
  }
  return revoked;
}

Result<std::vector<RunInfo>> Client::runs(std::string prefix) {
  const auto ask = [prefix = std::move(prefix)](const sdk::Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.locks().runsRequest();
    attempt.fill(request.initCall());
    request.setPrefix(as_text(prefix));
    return sdk::ask_for_page<std::vector<RunInfo>>(kj::mv(request), cursor, [](auto list) {
      std::vector<RunInfo> page;
      for (const auto run : list.getRuns()) page.push_back(read_listed_run<RunInfo>(run));
      return page;
    });
  };
  return list_sharing<RunInfo>(*impl_->runtime, "list the runs", ask);
}

Result<std::uint64_t> Client::forget_runs(std::string prefix, milliseconds older_than) {
  if (older_than < milliseconds(0))
    return tl::unexpected(Error{Errc::kInvalidArgument, "forget runs: older_than cannot be negative"});
  const auto ask = [prefix = std::move(prefix), older_than](const sdk::Attempt& attempt) {
    auto request = attempt.link.locks().forgetRunsRequest();
    attempt.fill(request.initCall());
    request.setPrefix(as_text(prefix));
    request.setOlderThanMs(count_of(older_than));
    return sdk::ask_for_outcome<ForgottenRuns>(kj::mv(request), [](auto ok) {
      return ForgottenRuns{ok.getForgotten(), ok.getMore()};
    });
  };
  std::uint64_t forgotten = 0;
  while (true) {
    auto batch = call_sharing<ForgottenRuns>(*impl_->runtime, "forget runs", session::Repeat::kNever, ask);
    if (!batch) {
      if (forgotten > 0)
        batch.error().message += "; " + std::to_string(forgotten) + " runs were forgotten before";
      return tl::unexpected(batch.error());
    }
    forgotten += batch->count;
    if (!batch->more) return forgotten;
  }
}

}  // namespace holdfast::client
