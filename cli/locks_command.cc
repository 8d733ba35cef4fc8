#include <memory>
#include <string>
#include <vector>

#include "cli/command.h"
#include "cli/table.h"

/// locks: shows who holds and who waits.
namespace holdfast::cli {

namespace {

std::string to_text(const std::vector<client::LockInfo>& locks) {
  Table table({"LOCK", "PLACE", "TOKEN", "OWNER", "SINCE", "LEASE"});
  for (const client::LockInfo& lock : locks) {
    for (const client::LockHolder& holder : lock.holders) {
      table.add({lock.lock, "holder", std::to_string(holder.token), or_dash(holder.owner), about(holder.held),
                 lease_text(holder.lease)});
    }
    for (const client::LockWaiter& waiter : lock.queue) {
      table.add({lock.lock, std::to_string(waiter.position), "-", or_dash(waiter.owner),
                 about(waiter.waiting), lease_text(waiter.lease)});
    }
  }
  return table.text();
}

Json to_json(const client::LockInfo& lock) {
  Json json;
  json["lock"] = lock.lock;
  json["holders"] = Json::array();
  for (const client::LockHolder& holder : lock.holders) {
    Json& one = json["holders"].emplace_back();
    one["token"] = holder.token;
    one["lease"] = lease_text(holder.lease);
    one["mode"] = holder.mode;
    one["owner"] = holder.owner;
    one["held_ms"] = holder.held.count();
  }
  json["queue"] = Json::array();
  for (const client::LockWaiter& waiter : lock.queue) {
    Json& one = json["queue"].emplace_back();
    one["position"] = waiter.position;
    one["lease"] = lease_text(waiter.lease);
    one["mode"] = waiter.mode;
    one["owner"] = waiter.owner;
    one["waiting_ms"] = waiter.waiting.count();
  }
  return json;
}

struct LocksArguments {
  std::string name;
};

int run_locks(Context& context, const LocksArguments& arguments) {
  client::Client client = context.connect();
  const auto locks = client.locks(arguments.name);
  const bool none = !locks && locks.error().code == client::Errc::kLockNotFound;
  if (!locks && !none) return fail(locks.error());
  const std::vector<client::LockInfo> found = none ? std::vector<client::LockInfo>() : *locks;
  if (found.empty() && (arguments.name == "list" || arguments.name == "ls")) {
    complain("nobody holds a lock called \"" + arguments.name + "\"; holdfast locks shows all locks");
  }
  context.output.show(
      [&] { return to_text(found); },
      [&] {
        return Json{{"locks", list_json(found, [](const client::LockInfo& one) { return to_json(one); })}};
      });
  return kDone;
}

}  // namespace

void add_locks_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<LocksArguments>();
  CLI::App* command = app.add_subcommand("locks", "Show who holds and who waits for a lock, or for all");
  command->add_option("NAME", arguments->name);
  choose(command, chosen, arguments, run_locks);
}

}  // namespace holdfast::cli
