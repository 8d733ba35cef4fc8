#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/guard/boot_clock.h"
#include "cli/locks/holding.h"
#include "cli/moment.h"
#include "cli/quoted_text.h"
#include "cli/table.h"

/// locks: shows who holds, waits or held. unlock: takes a lock away.
namespace holdfast::cli {

namespace {

/// Between two pictures of --watch: a busy lock changes faster than anybody reads.
constexpr milliseconds kBetweenPictures{200};

/// What there is to say of a holder or waiter beside its columns.
std::vector<std::string> notes_on(const client::LockInfo& lock, const auto& claim) {
  // A waiter may have named another number than the holders.
  constexpr bool kIsHolder = requires { claim.token; };
  if (claim.mode == "permit" && kIsHolder) return {"1 of " + std::to_string(lock.permits) + " permits"};
  if (claim.mode == "candidate") return {"value " + claim.value};
  if (claim.mode != "exclusive") return {claim.mode};
  return {};
}

std::string minimum_hold_note(milliseconds left) { return "minimum hold time; " + about(left) + " left"; }

std::string holder_note(const client::LockInfo& lock, const client::LockHolder& holder) {
  std::vector<std::string> notes = notes_on(lock, holder);
  if (holder.at_least > milliseconds(0)) notes.push_back(minimum_hold_note(holder.at_least));
  if (holder.asked_to_resign)
    notes.push_back("asked to resign" + (holder.successor.empty() ? "" : " for " + holder.successor));
  if (!holder.unlocked_by.empty()) notes.push_back(unlock_text(holder));
  return joined(notes, "; ");
}

/// The first row is the heading. The last column is left out if it is empty in all other rows.
std::string table_text(std::vector<std::vector<std::string>> rows) {
  const bool has_last_column =
      std::any_of(rows.begin() + 1, rows.end(), [](const auto& row) { return !row.back().empty(); });
  for (std::vector<std::string>& row : rows) {
    has_last_column ? static_cast<void>(row.back() = or_dash(row.back())) : row.pop_back();
  }
  Table table(rows.front());
  for (auto row = rows.begin() + 1; row != rows.end(); ++row) table.add(std::move(*row));
  return table.text();
}

std::string locks_text(const std::vector<client::LockInfo>& locks) {
  std::vector<std::vector<std::string>> rows{{"LOCK", "PLACE", "TOKEN", "OWNER", "SINCE", "LEASE", "NOTE"}};
  for (const client::LockInfo& lock : locks) {
    for (const client::LockHolder& holder : lock.holders) {
      rows.push_back({lock.lock, "holder", std::to_string(holder.token), or_dash(holder.owner),
                      about(holder.held), lease_text(holder.lease), holder_note(lock, holder)});
    }
    if (lock.at_least > milliseconds(0)) {
      rows.push_back(
          {lock.lock, "kept", "-", or_dash(lock.at_least_owner), "-", "-", minimum_hold_note(lock.at_least)});
    }
    if (lock.delay > milliseconds(0)) {
      rows.push_back(
          {lock.lock, "delay", "-", "-", "-", "-", "a holder was lost; " + about(lock.delay) + " left"});
    }
    for (const client::LockWaiter& waiter : lock.queue) {
      rows.push_back({lock.lock, std::to_string(waiter.position), "-", or_dash(waiter.owner),
                      about(waiter.waiting), lease_text(waiter.lease), joined(notes_on(lock, waiter), "; ")});
    }
  }
  return table_text(std::move(rows));
}

std::string cycles_text(const client::LockReport& report) {
  std::string text;
  for (const std::vector<client::Blocked>& cycle : report.cycles) {
    text += "\nPossible deadlock:\n";
    for (const client::Blocked& wait : cycle) {
      text += "  " + printable(or_dash(wait.owner)) + " waits for " + printable(or_dash(wait.blocker)) +
              " on lock " + printable(wait.lock) + "\n";
    }
  }
  return text;
}

std::string ending_name(client::PastHolder::Ending ending) {
  constexpr std::array kNames = {"released", "lost", "freed"};
  const auto number = static_cast<std::size_t>(ending);
  return number < kNames.size() ? kNames[number] : "unknown";
}

std::string reason_kind_name(client::EndReason::Kind kind) {
  constexpr std::array kNames = {"finished", "failed", "lost_contact"};
  const auto number = static_cast<std::size_t>(kind);
  return number < kNames.size() ? kNames[number] : "unknown";
}

std::string past_end_text(const client::PastHolder& holder) {
  std::string text = ending_name(holder.ending);
  if (!holder.reason.empty()) text += "; " + reason_kind_name(holder.reason.kind);
  if (!holder.reason.text.empty()) text += ": " + holder.reason.text;
  return holder.unlocked_by.empty() ? text : text + "; " + unlock_text(holder);
}

std::string past_text(const std::vector<client::PastHolder>& past) {
  std::vector<std::vector<std::string>> rows{
      {"TOKEN", "OWNER", "MODE", "WAITED", "HELD", "UNTIL", "END", "RUN"}};
  for (const client::PastHolder& holder : past) {
    rows.push_back({std::to_string(holder.token), or_dash(holder.owner), holder.mode, about(holder.waited),
                    about(holder.held), moment_text(holder.ended), past_end_text(holder), holder.once});
  }
  return table_text(std::move(rows));
}

// Of the names below, what only some locks have is there only for those.

void add_unlock(const auto& holder, Json& json) {
  if (!holder.unlocked_by.empty())
    json["unlocked"] = {{"by", holder.unlocked_by}, {"why", holder.unlocked_why}};
}

Json holder_json(const client::LockHolder& holder) {
  Json json = {{"token", holder.token},
               {"lease", lease_text(holder.lease)},
               {"mode", holder.mode},
               {"owner", holder.owner},
               {"held_ms", holder.held.count()}};
  if (holder.mode == "candidate") json["value"] = holder.value;
  if (holder.asked_to_resign) json["asked_to_resign"] = {{"successor", holder.successor}};
  add_unlock(holder, json);
  if (holder.at_least > milliseconds(0)) json["at_least_ms"] = holder.at_least.count();
  return json;
}

Json waiter_json(const client::LockWaiter& waiter) {
  Json json = {{"position", waiter.position},
               {"lease", lease_text(waiter.lease)},
               {"mode", waiter.mode},
               {"owner", waiter.owner},
               {"waiting_ms", waiter.waiting.count()}};
  if (waiter.mode == "candidate") json["value"] = waiter.value;
  return json;
}

Json lock_json(const client::LockInfo& lock) {
  Json json = {{"lock", lock.lock},
               {"holders", list_json(lock.holders, holder_json)},
               {"queue", list_json(lock.queue, waiter_json)}};
  if (lock.permits != 0) json["permits"] = lock.permits;
  if (lock.delay > milliseconds(0)) json["delay_ms"] = lock.delay.count();
  if (lock.at_least > milliseconds(0)) {
    json["at_least_ms"] = lock.at_least.count();
    json["at_least_owner"] = lock.at_least_owner;
  }
  return json;
}

Json past_json(const client::PastHolder& holder) {
  Json json = {{"token", holder.token},
               {"mode", holder.mode},
               {"owner", holder.owner},
               {"waited_ms", holder.waited.count()},
               {"held_ms", holder.held.count()},
               {"ended", time_json(holder.ended)},
               {"ending", ending_name(holder.ending)}};
  add_unlock(holder, json);
  if (!holder.once.empty()) json["once"] = holder.once;
  if (!holder.reason.empty())
    json["reason"] = {{"kind", reason_kind_name(holder.reason.kind)}, {"text", holder.reason.text}};
  return json;
}

Json cycle_json(const std::vector<client::Blocked>& cycle) {
  return list_json(cycle, [](const client::Blocked& wait) {
    return Json{{"lock", wait.lock},
                {"lease", lease_text(wait.lease)},
                {"owner", wait.owner},
                {"blocker", wait.blocker}};
  });
}

struct LocksArguments {
  std::string name;
  bool watch = false;
  bool past = false;
  bool consul = false;
  bool serializable = false;
  std::optional<std::uint64_t> holds;

  client::InspectOptions options() const {
    return {.holders_only = past, .past = past, .cycles = !past, .serializable = serializable};
  }
};

std::string report_text(const LocksArguments& arguments, const client::LockReport& report) {
  return arguments.past ? past_text(report.past) : locks_text(report.locks) + cycles_text(report);
}

Json report_json(const LocksArguments& arguments, const client::LockReport& report) {
  if (arguments.past) return {{"lock", arguments.name}, {"past", list_json(report.past, past_json)}};
  Json json = {{"locks", list_json(report.locks, lock_json)}};
  if (!report.cycles.empty()) json["cycles"] = list_json(report.cycles, cycle_json);
  return json;
}

int check_token(Context& context, const std::string& name, std::uint64_t token) {
  const auto holds = context.connect().check_lock(name, token);
  if (!holds) return fail(holds.error());
  context.output.show(
      [&] {
        return "token " + std::to_string(token) + (*holds ? " holds" : " does not hold") + " lock " +
               printable(name) + "\n";
      },
      [&] {
        return Json{{"lock", name}, {"token", token}, {"holds", *holds}};
      });
  return *holds ? kDone : kRefused;
}

std::string consul_locks_text(const std::vector<client::HeldKey>& keys) {
  const auto now = std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
  const auto cell = [](const std::string& text) { return text.empty() ? "-" : exact(text); };
  Table table({"KEY", "SESSION", "NODE", "SINCE", "LEASE"});
  for (const client::HeldKey& held : keys) {
    table.add({cell(held.key), cell(held.session_name), cell(held.node),
               held.changed == Moment() ? "-" : about(std::max(now - held.changed, milliseconds(0))),
               lease_text(held.session)});
  }
  return table.text();
}

Json consul_lock_json(const client::HeldKey& held) {
  Json json;
  set_bytes(json, "key", held.key);
  json["lease"] = lease_text(held.session);
  json["session_name"] = held.session_name;
  json["node"] = held.node;
  json["lock_index"] = held.lock_index;
  json["changed"] = time_json(held.changed);
  return json;
}

int fail_to_list_locks(client::Error error, const LocksArguments& arguments) {
  if (error.code == client::Errc::kUnavailable && !arguments.serializable)
    error.message += "; without a quorum, --serializable shows one member's view, which may be stale";
  return fail(error);
}

int list_consul_locks(Context& context, const LocksArguments& arguments) {
  auto keys = context.connect().held_keys({.prefix = arguments.name, .serializable = arguments.serializable});
  if (!keys) return fail_to_list_locks(keys.error(), arguments);
  std::ranges::sort(*keys, {}, &client::HeldKey::key);
  context.output.show([&] { return consul_locks_text(*keys); },
                      [&] {
                        return Json{{"keys", list_json(*keys, consul_lock_json)}};
                      });
  return kDone;
}

/// A terminal has one picture, which is drawn again; elsewhere each follows the last after an empty line.
int watch_locks(Context& context, const LocksArguments& arguments) {
  client::Client client = context.connect_for_watch();
  auto watch = client.watch_locks(arguments.name, arguments.options());
  if (!watch) return fail(watch.error());
  const std::string home = context.output.is_terminal() ? "\x1b[H\x1b[J" : "";
  while (context.output.has_reader()) {
    const auto next = watch->next(kReaderCheck);
    if (!next) return fail(next.error());
    const std::optional<client::LockReport>& report = *next;
    if (!report) continue;
    const std::string text = report_text(arguments, *report);
    context.output.show([&] { return home + (text.empty() ? "nobody\n" : text) + "\n"; },
                        [&] { return report_json(arguments, *report); });
    wait_readable(std::array{-1}, kBetweenPictures);
  }
  return kDone;
}

int run_locks(Context& context, const LocksArguments& arguments) {
  if (arguments.name.empty() && (arguments.past || arguments.holds)) {
    return wrong_usage(std::string(arguments.past ? "--past" : "--holds") + " needs the NAME of a lock");
  }
  if (arguments.consul) return list_consul_locks(context, arguments);
  if (arguments.holds) return check_token(context, arguments.name, *arguments.holds);
  if (arguments.watch) return watch_locks(context, arguments);
  client::Client client = context.connect();
  const auto report = client.inspect_locks(arguments.name, arguments.options());
  if (!report) return fail_to_list_locks(report.error(), arguments);
  // Scripts poll a single lock in a loop, where the hint would fill their logs.
  const bool wants_hint =
      context.output.format() == Format::kText && (arguments.name.empty() || context.output.is_terminal());
  if (report->locks.empty() && !arguments.past && (arguments.name == "list" || arguments.name == "ls")) {
    complain("no client holds a lock named \"" + arguments.name + "\"; run holdfast locks to list all locks");
  } else if (report->locks.empty() && !arguments.past && wants_hint) {
    complain(
        "no native locks found; holdfast locks --consul lists Consul's locks, and etcd's mutexes are leased "
        "keys (see holdfast lease list)");
  }
  context.output.show([&] { return report_text(arguments, *report); },
                      [&] { return report_json(arguments, *report); });
  return kDone;
}

struct UnlockArguments {
  std::string name;
  client::UnlockOptions options;
};

int run_unlock(Context& context, const UnlockArguments& arguments) {
  client::UnlockOptions options = arguments.options;
  if (options.by.empty()) options.by = client::default_owner();
  if (const auto done = context.connect().unlock(arguments.name, options); !done) return fail(done.error());
  context.output.show(
      [&] {
        return "lock " + printable(arguments.name) +
               (options.now ? " was freed\n" : " will be released when its holder's lease expires\n");
      },
      [&] {
        return Json{{"lock", arguments.name}, {"freed", options.now}};
      });
  if (options.now)
    complain(
        "the previous holder's command may still be running; make sure that the protected resource rejects "
        "its fencing token");
  return kDone;
}

void add_unlock_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<UnlockArguments>();
  CLI::App* command = app.add_subcommand("unlock", "Force the release of a lock that another client holds");
  command->footer(
      "The holder is notified, and its lease can no longer be renewed. The next waiter acquires the lock "
      "when that lease expires, as if the lock had been lost. The caller and the reason are shown by "
      "holdfast locks, later by holdfast locks --past, and in the leader's log.");
  command->add_option("NAME", arguments->name)->required();
  command->add_option("--reason", arguments->options.why, "Reason to record for the unlock");
  command->add_option("--by", arguments->options.by,
                      "Label that identifies the caller, recorded with the user name (default: host:pid)");
  add_number(*command, "--token", arguments->options.token, "Unlock only the holder with this fencing token");
  command->add_flag("--now", arguments->options.now,
                    "Release the lock immediately and cancel any lock delay or minimum hold time. The "
                    "previous holder's command may still be running");
  choose(command, chosen, arguments, run_unlock);
}

}  // namespace

void add_locks_commands(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<LocksArguments>();
  CLI::App* command = app.add_subcommand("locks", "Show the holders and waiters of one lock or all locks");
  command->add_option("NAME", arguments->name);
  CLI::Option* watch =
      command->add_flag("--watch", arguments->watch, "Print the state again whenever it changes");
  CLI::Option* past = command->add_flag(
      "--past", arguments->past, "Show the last 20 holders, with how long each waited for and held the lock");
  CLI::Option* consul =
      command->add_flag("--consul", arguments->consul,
                        "List the keys that Consul sessions hold instead. NAME is then a key prefix");
  consul->excludes(watch)->excludes(past);
  CLI::Option* serializable =
      command->add_flag("--serializable", arguments->serializable,
                        "Read the member's local state, which works without a quorum but may be stale");
  serializable->excludes(watch);
  add_number(*command, "--holds", arguments->holds,
             "Exit with status 0 if this fencing token currently holds the lock, otherwise 1")
      ->type_name("TOKEN")
      ->excludes(watch)
      ->excludes(past)
      ->excludes(serializable)
      ->excludes(consul);
  choose(command, chosen, arguments, run_locks);
  add_unlock_command(app, chosen);
}

}  // namespace holdfast::cli
