#include "cli/usage/completion.h"

#include <algorithm>
#include <memory>

#include "cli/arguments.h"
#include "cli/usage/words.h"

namespace holdfast::cli {

namespace {

constexpr const char* kBash = R"sh(_holdfast() {
  # Not COMP_WORDS, which has HOST:PORT as three words.
  local line=${COMP_LINE:0:COMP_POINT} words
  read -ra words <<<"$line"
  [[ $line != *' ' ]] || words+=('')
  mapfile -t COMPREPLY < <("$1" __complete "${words[@]:1}" 2>/dev/null)
}
complete -o default -F _holdfast holdfast
)sh";

constexpr const char* kZsh = R"sh(#compdef holdfast
_holdfast() {
  local -a found
  found=(${(f)"$(${words[1]} __complete "${(@)words[2,CURRENT]}" 2>/dev/null)"})
  if (( $#found )); then compadd -a found; else _files; fi
}
if [[ $funcstack[1] == _holdfast ]]; then _holdfast; else compdef _holdfast holdfast; fi
)sh";

struct CompletionArguments {
  const char* script = kBash;
};

int print_script(Context& context, const CompletionArguments& arguments) {
  context.output.write(arguments.script);
  return kDone;
}

/// Those of add_choice(), which has "text|json" as the name of its type; other types are in capitals.
std::vector<std::string> choices_of(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  return type == CLI::detail::to_lower(type) && !type.empty() ? CLI::detail::split(type, '|')
                                                              : std::vector<std::string>();
}

}  // namespace

void add_completion_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<CompletionArguments>();
  CLI::App* command = app.add_subcommand("completion", "Print a shell completion script");
  command->footer(
      "The Debian package installs both scripts. Otherwise, add this line to ~/.bashrc:\n"
      "  source <(holdfast completion bash)");
  add_choice(*command, "SHELL", arguments->script, {{"bash", kBash}, {"zsh", kZsh}}, "bash or zsh")
      ->required();
  choose(command, chosen, arguments, print_script);
}

std::string completions(CLI::App& app, std::vector<std::string> words) {
  if (words.empty()) return "";
  const std::string begun = words.back();
  words.pop_back();
  if (std::count(words.begin(), words.end(), "--") > 0) return "";
  const Words sorted = sort_words(app, words);
  std::vector<std::string> candidates = command_names(*sorted.command);
  if (sorted.awaited != nullptr && (candidates.empty() || sorted.awaited->nonpositional()))
    candidates = choices_of(*sorted.awaited);
  if (begun.starts_with('-')) candidates = option_names(*sorted.command);
  std::string lines;
  for (const std::string& candidate : candidates) {
    if (candidate.starts_with(begun)) lines += candidate + "\n";
  }
  return lines;
}

}  // namespace holdfast::cli
