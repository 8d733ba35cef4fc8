#include "server/options/dev_options.h"

#include <set>

#include "server/options/option_values.h"

namespace holdfast::server {

namespace {

Result<void> check_options(const std::map<std::string, std::string>& given) {
  std::set<std::string> rejected = {"config",  "data-dir",      "vacuum", "peer-listen", "peer-advertise",
                                    "cluster", "cluster-token", "join",   "join-peers",  "rejoin"};
  const std::set<std::string> rejected_groups = {"Membership", "Discovery", "Backups", "Recovery"};
  for (const OptionGroup& group : option_groups()) {
    if (!rejected_groups.contains(group.title)) continue;
    for (const OptionValue& option : group.options) rejected.insert(option.name);
  }
  for (const auto& [name, text] : given) {
    if (!rejected.contains(name)) continue;
    return fail(Errc::kInvalidArgument,
                "--dev cannot be combined with --" + name +
                    ", because --dev runs a single member with temporary data; remove one of the two");
  }
  return {};
}

}  // namespace

Result<void> prepare_dev_options(std::map<std::string, std::string>& given) {
  const std::string& mode = given.at("dev");
  if (mode != "true" && mode != "any-option")
    return fail(Errc::kInvalidArgument, "--dev has an unknown value; use --dev or --dev=any-option");
  if (auto checked = mode == "true" ? check_options(given) : Result<void>(); !checked) return checked;
  for (const char* option : {"listen", "peer-listen"}) given.try_emplace(option, "127.0.0.1:0");
  return {};
}

}  // namespace holdfast::server
