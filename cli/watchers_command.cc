#include "cli/watchers_command.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/table.h"

namespace holdfast::cli {

namespace {

struct WatchersArguments {
  std::string prefix;
  std::string service;
  bool rejecting = false;
  std::uint64_t limit = 1000;
};

std::string watched_range_text(const client::WatcherInfo::Range& range) {
  if (range.end == range.begin + '\0') return range.begin;
  std::string next = range.begin;
  if (!next.empty()) ++next.back();
  return range.end == next ? range.begin + "*" : range.begin + ".." + range.end;
}

/// Returns the last page, with the watchers of all pages. Its `next` is set if the limit has cut the list.
client::Result<client::WatcherPage> read_watcher_pages(client::Client& client,
                                                       const WatchersArguments& arguments) {
  client::WatchersOptions options{.service = arguments.service, .problems_only = arguments.rejecting};
  if (arguments.service.empty()) options.prefixes = {arguments.prefix};
  std::vector<client::WatcherInfo> all;
  std::vector<std::string> missing;
  while (true) {
    if (arguments.limit != 0)
      options.limit =
          static_cast<std::uint32_t>(std::min<std::uint64_t>(arguments.limit - all.size(), UINT32_MAX));
    auto page = client.watchers(options);
    if (!page) return page;
    std::ranges::move(page->watchers, std::back_inserter(all));
    std::vector<std::string> earlier = std::exchange(missing, {});
    std::ranges::set_union(earlier, page->missing, std::back_inserter(missing));
    options.cursor = page->next;
    if (!page->next.empty() && (arguments.limit == 0 || all.size() < arguments.limit)) continue;
    page->watchers = std::move(all);
    page->missing = std::move(missing);
    return page;
  }
}

int show_watchers(Context& context, const WatchersArguments& arguments) {
  client::Client client = context.connect();
  const auto list = read_watcher_pages(client, arguments);
  if (!list) return fail(list.error());
  context.output.show(
      [&] {
        return watcher_table(list->watchers) + std::to_string(list->total) +
               (list->total == 1 ? " watcher, " : " watchers, ") + std::to_string(list->rejecting) +
               " rejecting\n";
      },
      [&] {
        return Json{{"watchers", list_json(list->watchers, watcher_json)},
                    {"total", list->total},
                    {"rejecting", list->rejecting},
                    {"hidden", list->hidden},
                    {"more", !list->next.empty()},
                    {"missing", list->missing}};
      });
  if (!list->next.empty()) complain("there are more watchers; use --limit 0 to list all of them");
  if (list->hidden != 0) {
    complain("the watchers of other users (" + std::to_string(list->hidden) +
             ") are only counted, because listing them needs the permission to read the cluster");
  }
  report_missing_members(*list);
  return kDone;
}

}  // namespace

std::string watcher_table(const std::vector<client::WatcherInfo>& watchers) {
  Table table({"NAME", "USER", "ADDRESS", "PROTOCOL", "MEMBER", "WATCHES", "DELIVERED", "REJECTED"});
  const auto revision = [](std::uint64_t number) { return number == 0 ? "-" : std::to_string(number); };
  for (const client::WatcherInfo& watcher : watchers) {
    std::vector<std::string> ranges;
    std::ranges::transform(watcher.ranges, std::back_inserter(ranges), watched_range_text);
    table.add({or_dash(watcher.name), or_dash(watcher.user), watcher.address, watcher.protocol,
               watcher.member, joined(ranges, ","), revision(watcher.delivered), revision(watcher.rejected)});
  }
  return table.text();
}

Json watcher_json(const client::WatcherInfo& watcher) {
  const auto range_json = [](const client::WatcherInfo::Range& range) {
    Json json;
    set_bytes(json, "begin", range.begin);
    set_bytes(json, "end", range.end);
    return json;
  };
  return {{"name", watcher.name},
          {"user", watcher.user},
          {"address", watcher.address},
          {"protocol", watcher.protocol},
          {"member", watcher.member},
          {"ranges", list_json(watcher.ranges, range_json)},
          {"delivered_revision", watcher.delivered},
          {"rejected_revision", watcher.rejected == 0 ? Json() : Json(watcher.rejected)}};
}

void report_missing_members(const client::WatcherPage& page) {
  if (page.missing.empty()) return;
  complain("the watchers on these members are unknown, because the members did not respond: " +
           joined(page.missing, ", "));
}

void add_watchers_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<WatchersArguments>();
  CLI::App* const command = app.add_subcommand(
      "watchers", "Show which clients follow some keys or a service, and which reject their settings");
  CLI::Option* const prefix =
      command->add_option("PREFIX", arguments->prefix,
                          "Show the watchers of any key that starts with PREFIX (default: of all keys)");
  command->add_option("--service", arguments->service, "Show the watchers of this service instead")
      ->type_name("NAME")
      ->excludes(prefix);
  command->add_flag("--rejecting", arguments->rejecting, "Show only the watchers that reject their settings");
  add_number(*command, "--limit", arguments->limit,
             "Show at most this many watchers; 0 shows all (default: 1000)");
  command->footer(
      "The list contains the open watches and blocking reads on all members. DELIVERED is the revision up to "
      "which "
      "the member has sent every change. REJECTED is the revision that an SDK's validation has rejected. The "
      "reason "
      "is in that client's log.\n\n"
      "Without the permission to read the cluster, the watchers of other users are only counted.");
  choose(command, chosen, arguments, show_watchers);
}

}  // namespace holdfast::cli
