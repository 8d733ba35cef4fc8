#include <poll.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>

#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/guard/signals.h"
#include "cli/quoted_text.h"
#include "cli/table.h"

/// lease grant, keep-alive, revoke, show, list.
namespace holdfast::cli {

namespace {

constexpr const char* kNoOwner = "(none)";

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
  std::string owner;
  bool force = false;
  bool dry_run = false;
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

/// An empty `owner` selects all leases.
client::Result<std::vector<client::LeaseInfo>> leases_of(client::Client& client, const std::string& owner) {
  if (owner.empty()) return client.list_leases();
  auto leases = client.list_leases();
  const std::string wanted = owner == kNoOwner ? "" : owner;
  if (leases) std::erase_if(*leases, [&](const client::LeaseInfo& lease) { return lease.owner != wanted; });
  return leases;
}

struct LeaseCleanup {
  std::uint64_t revoked = 0;
  std::uint64_t in_use = 0;
  milliseconds last_expiry{0};  ///< of the leases that are in use

  void add_in_use(const client::LeaseInfo& lease) {
    ++in_use;
    last_expiry = std::max(last_expiry, lease.remaining);
  }
};

client::Result<LeaseCleanup> clean_up_leases(client::Client& client, const LeaseArguments& arguments) {
  const auto leases = leases_of(client, arguments.owner);
  if (!leases) return tl::unexpected(leases.error());
  LeaseCleanup cleanup;
  if (arguments.dry_run) {
    for (const client::LeaseInfo& lease : *leases) {
      if (!lease.is_empty) cleanup.add_in_use(lease);
    }
    cleanup.revoked = leases->size() - cleanup.in_use;
    return cleanup;
  }
  std::vector<client::LeaseId> sent;
  std::set<std::uint64_t> selected;
  for (const client::LeaseInfo& lease : *leases) {
    selected.insert(lease.lease.value);
    if (lease.is_empty || arguments.force) sent.push_back(lease.lease);
  }
  const auto revoked = client.revoke_leases(sent, {.force = arguments.force});
  if (!revoked) return tl::unexpected(revoked.error());
  cleanup.revoked = *revoked;
  if (cleanup.revoked == selected.size()) return cleanup;
  // Since the first list, the other leases may have expired or been renewed.
  auto left = client.list_leases();
  if (!left) {
    left.error().message += "; " + quantity_text(cleanup.revoked, "lease") + " revoked";
    return tl::unexpected(left.error());
  }
  for (const client::LeaseInfo& lease : *left) {
    if (selected.contains(lease.lease.value)) cleanup.add_in_use(lease);
  }
  return cleanup;
}

std::string cleanup_text(const LeaseCleanup& cleanup, const LeaseArguments& arguments) {
  const std::string would_be = arguments.dry_run ? " would be" : "";
  std::string revoked = quantity_text(cleanup.revoked, "empty lease") + would_be + " revoked\n";
  if (cleanup.in_use == 0) return revoked;
  const std::string in_use = revoked + quantity_text(cleanup.in_use, "lease") + " in use";
  if (!arguments.force) return in_use + would_be + " left; --force stops the renewals of leases in use\n";
  if (arguments.dry_run) return in_use + " would expire, because renewals would be refused\n";
  return in_use + ": renewals are now refused, and the last lease expires in " + about(cleanup.last_expiry) +
         "\n";
}

int revoke_by_owner(Context& context, const LeaseArguments& arguments) {
  client::Client client = context.connect();  // has no session, so the command cannot select its own lease
  const auto cleanup = clean_up_leases(client, arguments);
  if (!cleanup) return fail(cleanup.error());
  if (cleanup->revoked + cleanup->in_use == 0)
    complain("no lease that you may see has this owner; holdfast lease list shows the owners");
  const bool expires = arguments.force && cleanup->in_use > 0;
  context.output.show([&] { return cleanup_text(*cleanup, arguments); },
                      [&] {
                        return Json{{"owner", arguments.owner},
                                    {"revoked", cleanup->revoked},
                                    {"in_use", cleanup->in_use},
                                    {"last_expiry_ms", expires ? Json(cleanup->last_expiry.count()) : Json()},
                                    {"dry_run", arguments.dry_run}};
                      });
  return kDone;
}

int revoke(Context& context, const LeaseArguments& arguments) {
  if (!arguments.owner.empty()) return revoke_by_owner(context, arguments);
  if (!arguments.lease) return wrong_usage("ID or --owner is required; see holdfast lease revoke --help");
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
  if (lease.is_spare) text += "  (spare: a client keeps this lease for its next lock)\n";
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
                        json["spare"] = lease->is_spare;
                        return json;
                      });
  return kDone;
}

std::string format_text(const std::vector<client::LeaseInfo>& leases) {
  Table table({"LEASE", "TTL", "LEFT", "OWNER"});
  for (const client::LeaseInfo& lease : leases) {
    table.add({lease_text(lease.lease), duration_text(lease.ttl), about(lease.remaining),
               or_dash(lease.owner) + (lease.is_spare ? " (spare)" : "")});
  }
  return table.text();
}

Json listed_lease_json(const client::LeaseInfo& lease) {
  Json json = time_left(lease);
  json["owner"] = lease.owner;
  json["spare"] = lease.is_spare;
  return json;
}

int list_leases(Context& context, const LeaseArguments& arguments) {
  client::Client client = context.connect();
  const auto leases = leases_of(client, arguments.owner);
  if (!leases) return fail(leases.error());
  // What is attached is shown lease by lease: a list of all leases with all they hold has no bound.
  context.output.show([&] { return format_text(*leases); },
                      [&] {
                        return Json{{"leases", list_json(*leases, listed_lease_json)}};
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

CLI::Option* add_lease_owner(CLI::App& command, LeaseArguments& arguments, const std::string& action) {
  return add_filter(command, "--owner", arguments.owner,
                    action +
                        " that this user granted. Also accepts '(removed users)', and '(none)' for leases "
                        "without an owner")
      ->type_name("USER");
}

void add_lease_revoke(CLI::App& leases, Chosen& chosen) {
  auto arguments = std::make_shared<LeaseArguments>();
  CLI::App* const command = leases.add_subcommand(
      "revoke", "Revoke a lease and remove everything attached to it, or revoke the empty leases of a user");
  CLI::Option* const id = add_lease_id(*command, "ID", arguments->lease, "Lease ID");
  CLI::Option* const owner = add_lease_owner(*command, *arguments, "Revoke the empty leases")->excludes(id);
  command
      ->add_flag("--force", arguments->force,
                 "With --owner, also refuse the renewals of the leases that are in use, so that they expire")
      ->needs(owner);
  command->add_flag("--dry-run", arguments->dry_run, "With --owner, only count the leases")->needs(owner);
  command->footer(
      "A lease is empty if it has no keys, instances or lock claims, and is not a write session.");
  choose(command, chosen, arguments, revoke);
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

  add_lease_revoke(*leases, chosen);
  add_command_on_lease(leases, chosen, "show",
                       "Show a lease and the keys, instances and locks attached to it",
                       std::make_shared<LeaseArguments>(), show);

  auto listed = std::make_shared<LeaseArguments>();
  command = leases->add_subcommand("list", "List all leases")->alias("ls");
  add_lease_owner(*command, *listed, "List only the leases");
  choose(command, chosen, listed, list_leases);
}

}  // namespace holdfast::cli
