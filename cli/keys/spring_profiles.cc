#include "cli/keys/spring_profiles.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <utility>

#include "base/letter_case.h"
#include "base/text.h"
#include "cli/keys/document.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

// As setting_identity() returns them.
constexpr std::string_view kOnProfile = "spring.config.activate.onprofile";
constexpr std::string_view kLegacyOnProfile = "spring.profiles";
constexpr std::string_view kOnCloudPlatform = "spring.config.activate.oncloudplatform";
constexpr std::string_view kIncludedProfiles = "spring.profiles.include";
constexpr std::string_view kDefaultProfiles = "spring.profiles.default";
constexpr std::string_view kProfileGroup = "spring.profiles.group.";

/// Empty for the names of the application, which are too many to convert in every search.
std::string identity_if_spring(std::string_view name) {
  constexpr std::string_view kSpring = "spring";
  return equals_ignoring_case(name.substr(0, kSpring.size()), kSpring) ? setting_identity(name) : "";
}

/// `list` is separated by commas, or is the JSON of a YAML list.
void append_profiles(std::string list, std::vector<std::string>& profiles) {
  if (list.starts_with('['))
    std::erase_if(list, [](char letter) { return letter == '[' || letter == ']' || letter == '"'; });
  for (std::string& profile : split_list(list)) {
    if (!profile.empty()) profiles.push_back(std::move(profile));
  }
}

/// "prod" for spring.profiles.group.prod[0] and for spring.profiles.group[prod].
std::string profile_group_name(std::string_view key) {
  key.remove_prefix(std::min(key.find_first_not_of('[', kProfileGroup.size()), key.size()));
  return std::string(key.substr(0, key.find_first_of("[]")));
}

bool is_negated_profile(std::string_view expression) {
  return expression.starts_with('!') && expression.find_first_of("()&|") == std::string_view::npos;
}

/// Each function returns nullopt for a syntax error. As in Spring, & and | cannot be mixed without
/// parentheses.
class ProfileExpression {
 public:
  ProfileExpression(std::string_view text, const Profiles& active, Profiles& mentioned)
      : rest_(text), active_(active), mentioned_(mentioned) {}

  std::optional<bool> evaluate() {
    const std::optional<bool> result = read_chain(0);
    return rest_.empty() ? result : std::nullopt;
  }

 private:
  bool take(char symbol) {
    rest_ = trimmed(rest_);
    if (!rest_.starts_with(symbol)) return false;
    rest_ = trimmed(rest_.substr(1));
    return true;
  }

  std::optional<bool> read_chain(std::size_t depth) {
    const std::optional<bool> first = read_operand(depth);
    if (!first) return std::nullopt;
    bool result = *first;
    for (const bool needs_all = rest_.starts_with('&'); take(needs_all ? '&' : '|');) {
      const std::optional<bool> next = read_operand(depth);
      if (!next) return std::nullopt;
      result = needs_all ? result && *next : result || *next;
    }
    return result;
  }

  std::optional<bool> read_operand(std::size_t depth) {
    if (depth > kMaxDocumentDepth) return std::nullopt;
    if (take('!')) {
      const std::optional<bool> inner = read_operand(depth + 1);
      return inner ? std::optional(!*inner) : std::nullopt;
    }
    if (take('(')) {
      const std::optional<bool> inner = read_chain(depth + 1);
      return take(')') ? inner : std::nullopt;
    }
    const std::string_view name = rest_.substr(0, rest_.find_first_of("()&|!"));
    if (name.empty()) return std::nullopt;
    rest_.remove_prefix(name.size());
    return active_.contains(*mentioned_.emplace(trimmed(name)).first);
  }

  std::string_view rest_;
  const Profiles& active_;
  Profiles& mentioned_;
};

}  // namespace

std::string setting_identity(std::string_view name) {
  std::string identity;
  while (true) {
    const std::size_t open = std::min(name.find('['), name.size());
    for (const char letter : lower_case(name.substr(0, open))) {
      if (letter != '-' && letter != '_') identity += letter == '/' ? '.' : letter;
    }
    name.remove_prefix(open);
    if (name.empty()) return identity;
    // Brackets contain the index of a list, or the exact key of a map.
    const std::string_view inside = name.substr(1, name.find(']') - 1);
    if (identity.ends_with('.')) identity.pop_back();
    if (inside.find_first_not_of("0123456789") == std::string_view::npos) return identity;
    identity.append(".").append(inside);
    name.remove_prefix(std::min(inside.size() + 2, name.size()));
  }
}

bool has_nonzero_index(std::string_view name) {
  for (std::size_t open = name.find('['); open != std::string_view::npos; open = name.find('[')) {
    name.remove_prefix(open + 1);
    const std::size_t end = name.find_first_not_of("0123456789");
    if (end != std::string_view::npos && name[end] == ']') return name.find_first_not_of('0') != end;
  }
  return false;
}

std::string describe_ignored_separator(std::size_t line) {
  return "has a separator on line " + std::to_string(line) +
         " that Spring ignores, so the names above and below it form one document; write exactly #---, "
         "without indentation or neighbouring comments, and use --profile";
}

bool is_activation_key(std::string_view name) {
  const std::string identity = identity_if_spring(name);
  return identity == kOnProfile || identity == kLegacyOnProfile || identity == kOnCloudPlatform;
}

Activation activation_of(const FileDocument& document) {
  Activation activation;
  for (const auto& [name, value] : document.values) {
    const std::string identity = identity_if_spring(name);
    if (identity == kOnProfile || identity == kLegacyOnProfile)
      append_profiles(value, activation.expressions);
    if (identity == kLegacyOnProfile) activation.is_legacy = true;
    if (identity == kOnCloudPlatform) activation.needs_platform = true;
  }
  return activation;
}

Profiles expand_profiles(const std::vector<std::string>& chosen, const FileDocuments& documents,
                         Profiles& mentioned) {
  std::vector<std::string> defaults = {"default"};
  std::vector<std::string> pending;
  if (chosen != defaults) pending = chosen;
  std::map<std::string, std::vector<std::string>> groups;
  for (const FileDocument& document : documents) {
    const Activation activation = activation_of(document);
    std::map<std::string, std::vector<std::string>> defined;
    std::vector<std::string> included;
    for (const auto& [name, value] : document.values) {
      const std::string identity = identity_if_spring(name);
      if (identity == kIncludedProfiles)
        append_profiles(value, activation.is_conditional() ? included : pending);
      if (activation.is_conditional()) continue;
      if (identity == kDefaultProfiles) {
        if (!has_nonzero_index(name)) defaults.clear();
        append_profiles(value, defaults);
      }
      if (identity.starts_with(kProfileGroup)) append_profiles(value, defined[profile_group_name(name)]);
    }
    for (auto& [group, members] : defined) groups[*mentioned.insert(group).first] = std::move(members);
    if (included.empty()) continue;
    // Before Spring Boot 2.4, a profile's document could include other profiles. They form a group of their
    // own, under a name that no profile can have.
    const std::string group = "&" + std::to_string(document.line);
    groups[group] = std::move(included);
    for (const std::string& profile : activation.expressions) groups[profile].push_back(group);
  }
  if (pending.empty()) pending = std::move(defaults);
  Profiles active;
  while (!pending.empty()) {
    const auto [profile, is_new] = active.insert(std::move(pending.back()));
    pending.pop_back();
    if (const auto group = groups.find(*profile); is_new && group != groups.end())
      pending.insert(pending.end(), group->second.begin(), group->second.end());
  }
  return active;
}

client::Result<ProfileMatch> match_profiles(const Activation& activation, const Profiles& active,
                                            Profiles& mentioned) {
  bool any_matches = activation.expressions.empty();
  bool negations_match = true;
  bool others_match = std::ranges::all_of(activation.expressions, is_negated_profile);
  for (const std::string& expression : activation.expressions) {
    const std::optional<bool> matches = ProfileExpression(expression, active, mentioned).evaluate();
    if (!matches) {
      return invalid("the document's profile expression " + printable_excerpt(expression) +
                     " is malformed; write it as in a & !(b | c), with at most " +
                     std::to_string(kMaxDocumentDepth) + " levels");
    }
    any_matches = any_matches || *matches;
    if (is_negated_profile(expression)) {
      negations_match = negations_match && *matches;
    } else {
      others_match = others_match || *matches;
    }
  }
  if (!any_matches) return ProfileMatch::kNo;
  return !activation.is_legacy || (negations_match && others_match) ? ProfileMatch::kYes
                                                                    : ProfileMatch::kDependsOnVersion;
}

}  // namespace holdfast::cli
