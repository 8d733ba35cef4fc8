#include <algorithm>
#include <cmath>
#include <memory>
#include <string>
#include <vector>

#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/moment.h"
#include "cli/quoted_text.h"
#include "cli/table.h"

namespace holdfast::cli {

namespace {

struct TopArguments {
  std::string user;
  std::uint64_t limit = client::ClientsOptions().limit;
  bool addresses = false;
};

double per_second(std::uint64_t per_minute) { return static_cast<double>(per_minute) / 60; }

/// Has one decimal below 10, and rounds up, so that a rare event does not appear as zero.
std::string rounded_text(double number) {
  const auto tenths = static_cast<std::uint64_t>(std::ceil(number * 10 - 1e-6));
  if (tenths >= 100) return std::to_string(std::llround(number));
  return std::to_string(tenths / 10) + (tenths % 10 == 0 ? "" : "." + std::to_string(tenths % 10));
}

std::string percent_of_millionths(std::uint64_t millionths) {
  return rounded_text(static_cast<double>(millionths) / 10'000) + "%";
}

const std::string& account_of(const auto& row) { return row.user.empty() ? row.address : row.user; }

const char* kind_of_prefix(const client::PrefixUse& row) {
  using Kind = client::Right::Kind;
  return row.kind == Kind::kKeys ? "keys" : row.kind == Kind::kServices ? "services" : "locks";
}

std::string client_table(const std::vector<client::ClientUse>& rows, bool by_address) {
  std::vector<std::string> titles = {by_address ? "USER" : "ACCOUNT",
                                     "LOAD",
                                     "RESOURCE",
                                     "REQ/S",
                                     "REJECTED/S",
                                     "IN/S",
                                     "OUT/S",
                                     "LOOP",
                                     "CONNS",
                                     "WATCHES",
                                     "LEASES",
                                     "LOGINS",
                                     "FAILED-LOGINS/S"};
  if (by_address) titles.insert(titles.begin() + 1, "ADDRESS");
  Table table(std::move(titles));
  for (const client::ClientUse& row : rows) {
    std::vector<std::string> cells = {by_address ? or_dash(row.user) : account_of(row),
                                      percent_of_millionths(row.load),
                                      or_dash(row.resource),
                                      rounded_text(per_second(row.requests_per_minute)),
                                      rounded_text(per_second(row.rejected_per_minute)),
                                      size_text(row.received_bytes_per_second),
                                      size_text(row.sent_bytes_per_second),
                                      percent_of_millionths(row.loop_micros_per_second),
                                      std::to_string(row.connections),
                                      std::to_string(row.watches),
                                      std::to_string(row.leases),
                                      by_address ? "-" : std::to_string(row.logins),
                                      rounded_text(per_second(row.failed_logins_per_minute))};
    if (by_address) cells.insert(cells.begin() + 1, row.address);
    table.add(std::move(cells));
  }
  return table.text();
}

std::string busy_prefix_table(const std::vector<client::PrefixUse>& rows) {
  Table table({"KIND", "PREFIX", "ACCOUNT", "REQ/S"});
  for (const client::PrefixUse& row : rows) {
    table.add({kind_of_prefix(row), or_dash(row.prefix), account_of(row),
               rounded_text(per_second(row.requests_per_minute))});
  }
  return table.text();
}

std::string token_warnings(const std::vector<client::TokenUse>& tokens) {
  Table table({"TOKEN", "USER", "ADDRESS", "STATE"});
  for (const client::TokenUse& token : tokens) {
    if (!token.has_ended && !token.is_expiring) continue;
    table.add({token.id, token.user, token.address,
               token.has_ended ? "ended" : "expires " + moment_text(token.expires)});
  }
  std::string text = table.text();
  if (std::ranges::any_of(tokens, &client::TokenUse::has_ended)) {
    text +=
        "A client with an ended token keeps its watches and leases only if it has valid credentials when it "
        "reconnects.\n"
        "If the token was stolen, end its watches with holdfast user token USER --revoke-id TOKEN.\n";
  }
  if (std::ranges::any_of(tokens, &client::TokenUse::is_expiring))
    text += "Replace an expiring token with a new token from holdfast user token USER --ttl DURATION.\n";
  return text;
}

/// Adds the longest prefix with more than half of the data to the row of stored data: "(keys, mostly
/// shop/*)". Leaves the row as it is if the caller may not see the usage.
void name_largest_prefix(client::Client& client, std::vector<client::ClientUse>& accounts) {
  const auto row = std::ranges::find(accounts, "memory", &client::ClientUse::resource);
  if (row == accounts.end() || !row->address.ends_with(')')) return;
  const auto usage = client.usage({});
  if (!usage) return;
  const client::UsageList& locks = usage->runs.bytes > usage->locks.bytes ? usage->runs : usage->locks;
  const client::UsageList& list = row->address == "(services)" ? usage->services
                                  : row->address == "(locks)"  ? locks
                                                               : usage->keys;
  const auto group = std::find_if(list.largest.rbegin(), list.largest.rend(),
                                  [&list](const auto& each) { return each.bytes > list.bytes / 2; });
  if (group == list.largest.rend()) return;
  row->address.insert(row->address.size() - 1,
                      ", mostly " + printable_excerpt(group->name) + (group->is_prefix ? "*" : ""));
}

std::string memory_hint(const std::vector<client::ClientUse>& accounts) {
  if (std::ranges::find(accounts, "memory", &client::ClientUse::resource) == accounts.end()) return "";
  return "Memory is low because of stored data, which has no account. For details, run holdfast usage.\n";
}

std::string top_text(const client::ClientReport& report, bool with_addresses) {
  std::vector<std::string> sections = {client_table(report.accounts, false) + memory_hint(report.accounts),
                                       with_addresses ? client_table(report.addresses, true) : "",
                                       busy_prefix_table(report.prefixes), token_warnings(report.tokens)};
  std::erase(sections, "");
  return joined(sections, "\n");
}

Json client_use_json(const client::ClientUse& row) {
  return {{"user", row.user},
          {"address", row.address},
          {"load", static_cast<double>(row.load) / 1e6},
          {"resource", row.resource},
          {"requests_per_second", per_second(row.requests_per_minute)},
          {"rejected_per_second", per_second(row.rejected_per_minute)},
          {"received_bytes_per_second", row.received_bytes_per_second},
          {"sent_bytes_per_second", row.sent_bytes_per_second},
          {"loop_time", static_cast<double>(row.loop_micros_per_second) / 1e6},
          {"connections", row.connections},
          {"watches", row.watches},
          {"leases", row.leases},
          {"logins", row.logins},
          {"failed_logins_per_second", per_second(row.failed_logins_per_minute)}};
}

Json prefix_use_json(const client::PrefixUse& row) {
  Json json{{"kind", kind_of_prefix(row)}};
  set_bytes(json, "prefix", row.prefix);
  json["user"] = row.user;
  json["address"] = row.address;
  json["requests_per_second"] = per_second(row.requests_per_minute);
  return json;
}

Json token_use_json(const client::TokenUse& token) {
  return {{"id", token.id},
          {"user", token.user},
          {"address", token.address},
          {"last_used", time_json(token.last_used)},
          {"expires", time_json(token.expires)},
          {"ended", token.has_ended},
          {"expiring", token.is_expiring}};
}

int show_top(Context& context, const TopArguments& arguments) {
  constexpr std::uint64_t kMaxRows = client::ClientsOptions::kMaxLimit;
  if (arguments.limit == 0 || arguments.limit > kMaxRows)
    return wrong_usage("--limit must be between 1 and " + std::to_string(kMaxRows));
  client::Client client = context.connect();
  auto report = client.clients({arguments.user, static_cast<std::uint32_t>(arguments.limit)});
  if (!report) return fail(report.error());
  name_largest_prefix(client, report->accounts);
  context.output.show([&] { return top_text(*report, arguments.addresses); },
                      [&] {
                        return Json{{"accounts", list_json(report->accounts, client_use_json)},
                                    {"addresses", list_json(report->addresses, client_use_json)},
                                    {"prefixes", list_json(report->prefixes, prefix_use_json)},
                                    {"tokens", list_json(report->tokens, token_use_json)},
                                    {"missing", report->missing}};
                      });
  if (!report->missing.empty()) {
    complain("the report omits the clients of members that did not respond: " +
             joined(report->missing, ", "));
  }
  return kDone;
}

}  // namespace

void add_top_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<TopArguments>();
  CLI::App* const command =
      app.add_subcommand("top", "Show which users and addresses put the most load on the cluster");
  command->add_option("USER", arguments->user, "Show only this user");
  add_number(*command, "--limit", arguments->limit, "Number of rows in each table (default: 20)");
  command->add_flag("--addresses", arguments->addresses, "Also show a row for each address of a user");
  command->footer(
      "An account is a user, or an address whose clients have no user. LOAD is the account's largest share "
      "of "
      "any one resource of a member, and RESOURCE names that resource. LOOP is the time that the members' "
      "event loops work for the account, in percent of one core. IN and OUT are the bytes that the members "
      "receive and send. Rates are averages of the last 5 to 10 seconds.\n\n"
      "Without the permission to read the cluster, you see only your own user.");
  choose(command, chosen, arguments, show_top);
}

}  // namespace holdfast::cli
