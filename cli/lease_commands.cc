#include <poll.h>

#include <algorithm>
#include <chrono>
#include <memory>

#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/guard/signals.h"
#include "cli/quoted_text.h"
#include "cli/table.h"

/// lease grant, keep-alive, revoke, show, list.
namespace holdfast::cli {

namespace {

Json time_left(const client::LeaseInfo& lease) {
  Json json;
  json["lease"] = lease_text(lease.lease);
  json["ttl_ms"] = lease.ttl.count();
  json["remaining_ms"] = lease.remaining.count();
  return json;
}

struct GrantArguments {
  milliseconds ttl{0};
};

int grant(Context& context, const GrantArguments& arguments) {
  client::Client client = context.connect();
  const auto lease = client.grant_lease(arguments.ttl);
  if (!lease) return fail(lease.error());
  context.output.show([&] { return lease_text(lease->lease) + "\n"; },
                      [&] {
                        return Json{{"lease", lease_text(lease->lease)}, {"ttl_ms", lease->ttl.count()}};
                      });
  return kDone;
}

struct LeaseArguments {
  client::LeaseId lease;
  bool once = false;
};

/// Returns: true if a signal that tells to end came before `limit` was over.
bool stopped_within(const Signals& signals, milliseconds limit) {
  pollfd waited{signals.descriptor(), POLLIN, 0};
  return poll(&waited, 1, static_cast<int>(std::min<milliseconds>(limit, std::chrono::hours(1)).count())) > 0;
}

/// Renews every third of the TTL, and sooner after a renewal that failed. It gives up when nothing was heard
/// for a whole TTL: from then on the lease may be over.
int keep_alive(Context& context, const LeaseArguments& arguments) {
  using Clock = std::chrono::steady_clock;
  const Signals signals(Signals::Heeded::kEnd);
  client::Client client = context.connect();
  milliseconds ttl{0};
  Clock::time_point kept_until{};
  bool was_rejected = false;
  while (true) {
    const Clock::time_point asked = Clock::now();
    const auto kept = client.keep_alive({arguments.lease});
    if (kept && (kept->empty() || kept->front().count() == 0)) {
      complain("lease " + lease_text(arguments.lease) + " has expired or does not exist");
      return kRefused;
    }
    if (kept) {
      ttl = kept->front();
      kept_until = asked + ttl;
      const std::string lease = lease_text(arguments.lease);
      context.output.show([&] { return "lease " + lease + " kept for " + duration_text(ttl) + "\n"; },
                          [&] {
                            return Json{{"lease", lease}, {"ttl_ms", ttl.count()}};
                          });
      if (arguments.once || !context.output.is_complete()) return kDone;
    } else if (context.awaits_rotation(kept.error()) && Clock::now() < kept_until) {
      if (!was_rejected) complain(kept.error().message + "; retrying");
    } else {
      const int status = fail(kept.error());
      if (arguments.once || status != kUnavailable || Clock::now() >= kept_until) return status;
    }
    was_rejected = !kept && context.awaits_rotation(kept.error());
    if (stopped_within(signals, kept ? ttl / 3 : std::max<milliseconds>(ttl / 20, milliseconds(10))))
      return kDone;
  }
}

int revoke(Context& context, const LeaseArguments& arguments) {
  client::Client client = context.connect();
  const auto revoked = client.revoke_lease(arguments.lease);
  if (!revoked) return fail(revoked.error());
  const std::string lease = lease_text(arguments.lease);
  context.output.show([&] { return "lease " + lease + " revoked\n"; },
                      [&] {
                        return Json{{"lease", lease}};
                      });
  return kDone;
}

std::string format_text(const client::LeaseInfo& lease) {
  std::string text = "lease " + lease_text(lease.lease) + ": " + about(lease.remaining) + " of " +
                     duration_text(lease.ttl) + " left\n";
  for (const std::string& name : lease.attached) text += "  " + printable(name) + "\n";
  return text;
}

int show(Context& context, const LeaseArguments& arguments) {
  client::Client client = context.connect();
  const auto lease = client.show_lease(arguments.lease);
  if (!lease) return fail(lease.error());
  context.output.show([&] { return format_text(*lease); },
                      [&] {
                        Json json = time_left(*lease);
                        json["attached"] = lease->attached;
                        return json;
                      });
  return kDone;
}

std::string format_text(const std::vector<client::LeaseInfo>& leases) {
  Table table({"LEASE", "TTL", "LEFT"});
  for (const client::LeaseInfo& lease : leases) {
    table.add({lease_text(lease.lease), duration_text(lease.ttl), about(lease.remaining)});
  }
  return table.text();
}

int list_leases(Context& context, const NoArguments&) {
  client::Client client = context.connect();
  const auto leases = client.list_leases();
  if (!leases) return fail(leases.error());
  // What is attached is shown lease by lease: a list of all leases with all they hold has no bound.
  context.output.show([&] { return format_text(*leases); },
                      [&] {
                        return Json{{"leases", list_json(*leases, time_left)}};
                      });
  return kDone;
}

CLI::App* add_command_on_lease(CLI::App* leases, Chosen& chosen, const char* name, const char* description,
                               const std::shared_ptr<LeaseArguments>& arguments,
                               int (*run)(Context&, const LeaseArguments&)) {
  CLI::App* command = leases->add_subcommand(name, description);
  add_lease_id(*command, "ID", arguments->lease, "Lease ID")->required();
  choose(command, chosen, arguments, run);
  return command;
}

}  // namespace

void add_lease_commands(CLI::App& app, Chosen& chosen) {
  CLI::App* leases = app.add_subcommand("lease", "Grant, keep alive, revoke and show leases");
  leases->require_subcommand(1);
  leases->fallthrough();

  auto grant_arguments = std::make_shared<GrantArguments>();
  CLI::App* command = leases->add_subcommand("grant", "Create a lease");
  add_duration(*command, "TTL", grant_arguments->ttl, Zero::kRefused,
               "Time to live: the lease expires after this long without a keepalive")
      ->required();
  choose(command, chosen, grant_arguments, grant);

  auto kept = std::make_shared<LeaseArguments>();
  command = add_command_on_lease(leases, chosen, "keep-alive", "Keep renewing a lease until interrupted",
                                 kept, keep_alive);
  command->add_flag("--once", kept->once, "Renew the lease once and exit");

  add_command_on_lease(leases, chosen, "revoke", "Revoke a lease and remove everything attached to it",
                       std::make_shared<LeaseArguments>(), revoke);
  add_command_on_lease(leases, chosen, "show",
                       "Show a lease and the keys, instances and locks attached to it",
                       std::make_shared<LeaseArguments>(), show);
  choose(leases->add_subcommand("list", "List all leases")->alias("ls"), chosen,
         std::make_shared<NoArguments>(), list_leases);
}

}  // namespace holdfast::cli
