#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <iterator>
#include <utility>
#include "cli/arguments.h"
#include "cli/keys/commands.h"
#include "cli/keys/key_output.h"
#include "cli/moment.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

struct GetArguments {
  std::string key;
  client::GetOptions options;
  std::optional<Moment> time;
  std::string from;
  bool raw = false;
};

void show(Output& output, const client::GetResult& result, const client::GetOptions& asked) {
  // A value alone is for other programs, byte by byte; a terminal would act on some of them.
  const bool is_for_people =
      output.is_terminal() && !result.entries.empty() && !is_plain_text(result.entries.front().value);
  output.show(
      [&] { return is_for_people ? exact(result.entries.front().value) + "\n" : to_text(result, asked); },
      [&] { return to_json(result); });
}

/// Each page as it comes. In JSON they make one object, which lacks its end if the read breaks off.
int show_range(Output& output, client::Client& client, const GetArguments& arguments,
               const client::GetOptions& options) {
  std::uint64_t shown = 0;
  const auto take = [&](client::GetResult page) {
    const std::uint64_t before = std::exchange(shown, shown + page.entries.size());
    const bool is_cut = options.limit != 0 && page.count > options.limit;
    if (output.format() == Format::kText) {
      page.more = is_cut && shown == options.limit;
      return output.write(to_text(page, options, before));
    }
    std::string text;
    if (before == 0) {
      text = to_json(client::GetResult{page.revision, page.count, is_cut, {}}).dump();
      text.erase(text.rfind("]}"));
    }
    for (const client::KeyValue& entry : page.entries)
      text += (text.ends_with('[') ? "" : ",") + to_json(entry).dump();
    return output.write(text);
  };
  auto done = client.scan(arguments.key, take, options, arguments.from);
  if (done) {
    if (output.format() == Format::kJson) output.write("]}\n");
    return kDone;
  }
  if (shown != 0)
    done.error().message +=
        "; the listing was interrupted after " + std::to_string(shown) + " keys; use --from KEY to resume it";
  return fail(done.error());
}

int get(Context& context, const GetArguments& arguments) {
  client::Client client = context.connect();
  client::GetOptions options = arguments.options;
  const auto revision = revision_of(client, {options.revision, arguments.time});
  if (!revision) return fail(revision.error());
  options.revision = *revision;
  if (options.prefix) return show_range(context.output, client, arguments, options);
  const auto result = client.get(arguments.key, options);
  if (!result) return fail(result.error());
  const bool found = !result->entries.empty();
  if (arguments.raw) {
    if (found) context.output.write(result->entries.front().value);
  } else if (found || context.output.format() == Format::kJson) {
    show(context.output, *result, options);
  }
  if (!found) {
    complain("key " + arguments.key + " does not exist" +
             (options.revision == 0 ? "" : " at revision " + std::to_string(options.revision)) +
             (arguments.key.ends_with('/') ? "; add --prefix to get the keys below it" : ""));
  }
  return found ? kDone : kRefused;
}

/// Returns: --from.
CLI::Option* add_read_options(CLI::App& command, GetArguments& arguments) {
  using client::SortBy;
  client::GetOptions& options = arguments.options;
  CLI::Option* from =
      command.add_option("--from", arguments.from, "Start the range at this key")->type_name("KEY");
  add_number(command, "--limit", options.limit, "Maximum number of keys; 0 means no limit");
  command.add_flag("--serializable", options.serializable,
                   "Read the member's local state. Works without a quorum, but the result may be stale");
  CLI::Option* revision = add_number(command, "--revision", options.revision, "Read as of this revision");
  add_time(command, "--at", arguments.time,
           "Read as of this time, such as '2 hours ago', 10m or '2026-05-01 12:00'")
      ->excludes(revision);
  add_choice(command, "--sort", options.sort_by,
             {{"key", SortBy::kKey},
              {"version", SortBy::kVersion},
              {"create", SortBy::kCreateRevision},
              {"mod", SortBy::kModRevision},
              {"value", SortBy::kValue}},
             "Sort by key, version (number of puts), creation revision, modification revision or value");
  command.add_flag("--descending", options.descending, "Sort in descending order");
  return from;
}

}  // namespace

client::Result<client::GetResult> get_all(client::Client& client, const std::string& key,
                                          const client::GetOptions& options) {
  if (!options.prefix) return client.get(key, options);
  client::GetResult all;
  const auto take = [&all](client::GetResult page) {
    std::move(page.entries.begin(), page.entries.end(), std::back_inserter(all.entries));
    page.entries = std::move(all.entries);
    all = std::move(page);
    return true;
  };
  const auto done = client.scan(key, take, options);
  if (done) return all;
  // get() begins again if the newest revision is compacted under it.
  if (done.error().code == client::Errc::kCompacted) return client.get(key, options);
  return tl::unexpected(done.error());
}

void add_get_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<GetArguments>();
  CLI::App* command =
      app.add_subcommand("get", "Get the current or past value of a key, or of all keys with a prefix");
  command->add_option("KEY", arguments->key)->required();
  CLI::Option* prefix =
      command->add_flag("--prefix", arguments->options.prefix, "Get all keys that start with KEY");
  CLI::Option* keys_only = command->add_flag("--keys-only", arguments->options.keys_only,
                                             "Print only the keys, without their values");
  command->add_flag("--raw", arguments->raw, "Print the exact bytes of the value, without a trailing newline")
      ->excludes(prefix, keys_only);
  add_read_options(*command, *arguments)->needs(prefix);
  choose(command, chosen, arguments, get);
}

void add_ls_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<GetArguments>();
  arguments->options = {.prefix = true, .keys_only = true};
  CLI::App* command = app.add_subcommand("ls", "List all keys, or those with a prefix");
  command->add_option("PREFIX", arguments->key);
  add_read_options(*command, *arguments);
  choose(command, chosen, arguments, get);
}

}  // namespace holdfast::cli
