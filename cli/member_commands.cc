#include <algorithm>
#include <memory>
#include <string>

#include "base/limits.h"
#include "base/read_file.h"
#include "base/text.h"
#include "base/unicode.h"
#include "cli/arguments.h"
#include "cli/can_stop_command.h"
#include "cli/command.h"
#include "cli/table.h"

/// member list, add, promote, remove, replace, resize; leader transfer.
namespace holdfast::cli {

namespace {

constexpr milliseconds kOptionalResizeTimeout{5000};

std::string format_text(const client::Membership& membership) {
  Table table({"MEMBER", "ROLE", "PEER", "ENDPOINT", "BEHIND"});
  for (const client::Participant& member : membership.members) {
    const std::uint64_t behind = membership.last_index - std::min(member.match_index, membership.last_index);
    const bool leads = member.name == membership.leader;
    table.add({member.name, member.part + (leads ? ", leads" : ""), member.peer_address,
               or_dash(member.endpoint), member.match_index == 0 ? "-" : std::to_string(behind)});
  }
  const std::uint32_t size = membership.desired_size;
  return table.text() + (size == 0 ? "" : "desired size: " + std::to_string(size) + "\n");
}

Json format_json(const client::Membership& membership) {
  Json json;
  json["cluster_id"] = id_text(membership.cluster_id);
  json["leader"] = membership.leader;
  json["changing"] = membership.changing;
  json["desired_size"] = membership.desired_size == 0 ? Json() : Json(membership.desired_size);
  json["members"] = Json::array();
  for (const client::Participant& member : membership.members) {
    Json& one = json["members"].emplace_back();
    one["id"] = id_text(member.id);
    one["name"] = member.name;
    one["peer"] = member.peer_address;
    one["endpoint"] = member.endpoint;
    one["role"] = member.part;
    one["match_index"] = member.match_index;
    one["behind"] = membership.last_index - std::min(member.match_index, membership.last_index);
  }
  return json;
}

int list_members(Context& context, const NoArguments&) {
  client::Client client = context.connect();
  const auto found = client.members();
  if (!found) return fail(found.error());
  context.output.show([&] { return format_text(*found); }, [&] { return format_json(*found); });
  return kDone;
}

struct MemberArguments {
  std::string name;
  Endpoint peer;
  std::string new_name;
  bool learner = false;
};

/// `how`: "added", "promoted".
void show_change(Context& context, const std::string& how, const client::MemberChange& change) {
  context.output.show([&] { return "member " + change.name + " " + how + ": a " + change.part + "\n"; },
                      [&] {
                        return Json{{"id", id_text(change.id)}, {"name", change.name}, {"role", change.part}};
                      });
}

bool is_promoted_by_leader(client::Client& client, const std::string& name) {
  const auto membership = client.members();
  return membership &&
         std::any_of(membership->members.begin(), membership->members.end(),
                     [&name](const auto& member) { return member.name == name && member.is_to_vote; });
}

int add(Context& context, const MemberArguments& arguments) {
  client::Client client = context.connect();
  const auto added = client.add_member(arguments.name, arguments.peer.to_string(), {arguments.learner});
  if (!added) return fail(added.error());
  show_change(context, "added", *added);
  if (!arguments.learner && added->part == "learner") {
    complain("member " + arguments.name + " was added but is still a learner: it did not catch up within " +
             duration_text(context.options.timeout) + "; start it with holdfastd --join, " +
             (is_promoted_by_leader(client, arguments.name)
                  ? "and the leader will promote it"
                  : "then promote it with holdfast member promote " + arguments.name));
  }
  return kDone;
}

int promote(Context& context, const MemberArguments& arguments) {
  client::Client client = context.connect();
  const auto promoted = client.promote_member(arguments.name);
  if (!promoted) return fail(promoted.error());
  show_change(context, "promoted", *promoted);
  return kDone;
}

int remove(Context& context, const MemberArguments& arguments) {
  client::Client client = context.connect();
  const auto removed = client.remove_member(arguments.name);
  if (!removed) return fail(removed.error());
  context.output.show([&] { return "member " + removed->name + " removed\n"; },
                      [&] {
                        return Json{{"id", id_text(removed->id)}, {"name", removed->name}};
                      });
  return kDone;
}

int replace(Context& context, const MemberArguments& arguments) {
  client::Client client = context.connect();
  const auto replaced = client.replace_member(arguments.name, arguments.new_name, arguments.peer.to_string());
  if (!replaced && replaced.error().code == client::Errc::kNotCaughtUp) {
    complain("member " + arguments.new_name + " is a learner and did not catch up within " +
             duration_text(context.options.timeout) + ", so " + arguments.name +
             " is still a member; start " + arguments.new_name +
             " with holdfastd --join, then repeat this command");
    return kRefused;
  }
  if (!replaced) return fail(replaced.error());
  context.output.show(
      [&] {
        return "member " + arguments.name + " replaced by " + replaced->name + ", a " + replaced->part + "\n";
      },
      [&] {
        return Json{{"id", id_text(replaced->id)},
                    {"name", replaced->name},
                    {"role", replaced->part},
                    {"replaced", arguments.name}};
      });
  return kDone;
}

struct ResizeArguments {
  std::uint32_t size = 0;
  std::string current_size_file;
};

int resize(Context& context, const ResizeArguments& arguments) {
  bool is_unchanged = false;
  if (!arguments.current_size_file.empty()) {
    const auto text = decode_text_file(read_file(arguments.current_size_file, limits::kKiB).value_or(""));
    is_unchanged = text && trimmed(*text) == std::to_string(arguments.size);
  }
  if (is_unchanged) context.options.timeout = std::min(context.options.timeout, kOptionalResizeTimeout);
  const auto resized = context.connect().resize(arguments.size);
  if (!resized && !is_unchanged) {
    const int status = fail(resized.error());
    // The size may be recorded already, so this is not a plain rejection.
    if (resized.error().code == client::Errc::kChangeInProgress) return kUnavailable;
    return status;
  }
  if (!resized) {
    complain("the size is already " + std::to_string(arguments.size) + " according to " +
             arguments.current_size_file +
             ", but the cluster did not confirm it: " + resized.error().message);
  }
  context.output.show([&] { return "desired size: " + std::to_string(arguments.size) + "\n"; },
                      [&] {
                        return Json{{"desired_size", arguments.size}};
                      });
  return kDone;
}

int transfer(Context& context, const MemberArguments& arguments) {
  client::Client client = context.connect();
  const auto handed_over = client.transfer_leadership(arguments.name);
  if (!handed_over) return fail(handed_over.error());
  context.output.show(
      [&] { return handed_over->leader + " leads in term " + std::to_string(handed_over->term) + "\n"; },
      [&] {
        return Json{{"leader", handed_over->leader}, {"term", handed_over->term}};
      });
  return kDone;
}

CLI::App* add_command_on_member(CLI::App* members, Chosen& chosen, const char* name, const char* description,
                                const char* word, const std::shared_ptr<MemberArguments>& arguments,
                                int (*run)(Context&, const MemberArguments&)) {
  CLI::App* command = members->add_subcommand(name, description);
  command->add_option(word, arguments->name, "The member's name")->required();
  choose(command, chosen, arguments, run);
  return command;
}

}  // namespace

void add_member_commands(CLI::App& app, Chosen& chosen) {
  CLI::App* members =
      app.add_subcommand("member", "List, add, promote, remove and replace members, or resize the cluster");
  members->require_subcommand(1);
  members->fallthrough();
  choose(members->add_subcommand("list", "List the members and their replication lag")->alias("ls"), chosen,
         std::make_shared<NoArguments>(), list_members);

  auto added = std::make_shared<MemberArguments>();
  CLI::App* command = add_command_on_member(members, chosen, "add",
                                            "Add a member, and promote it to voter once it has caught up",
                                            "NAME", added, add);
  add_host_port(*command, "PEER", added->peer, "Peer address of the new member (HOST:PORT)")->required();
  command->add_flag("--learner", added->learner, "Keep the member as a non-voting learner");

  add_command_on_member(members, chosen, "promote", "Promote a learner to voter", "NAME",
                        std::make_shared<MemberArguments>(), promote);
  add_command_on_member(members, chosen, "remove", "Remove a member", "NAME",
                        std::make_shared<MemberArguments>(), remove)
      ->alias("rm");

  auto replaced = std::make_shared<MemberArguments>();
  command = add_command_on_member(members, chosen, "replace",
                                  "Replace a member with a new one in a single membership change", "OLD",
                                  replaced, replace);
  command->add_option("NEW", replaced->new_name, "The new member's name")->required();
  add_host_port(*command, "PEER", replaced->peer, "Peer address of the new member (HOST:PORT)")->required();

  auto resized = std::make_shared<ResizeArguments>();
  command = members->add_subcommand("resize", "Change the size of a cluster with automatic membership");
  command->add_option("SIZE", resized->size, "The number of members, from 1 to 7")->required();
  command
      ->add_option("--current-size-file", resized->current_size_file,
                   "If this file already contains SIZE, succeed even if the cluster is unavailable")
      ->type_name("FILE");
  choose(command, chosen, resized, resize);

  add_can_stop_command(*members, chosen);
}

void add_leader_commands(CLI::App& app, Chosen& chosen) {
  CLI::App* leader = app.add_subcommand("leader", "Transfer the cluster's leadership");
  leader->require_subcommand(1);
  leader->fallthrough();
  add_command_on_member(leader, chosen, "transfer", "Transfer leadership to a voting member", "NAME",
                        std::make_shared<MemberArguments>(), transfer);
}

}  // namespace holdfast::cli
