#include "cli/keys/change_check.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "base/limits.h"
#include "cli/command.h"
#include "cli/keys/rule_check.h"
#include "cli/progress.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

/// The dry run of consecutive transactions.
class Rehearsal {
 public:
  explicit Rehearsal(client::Client& client) : client_(client) {}

  /// A violation of a rule is collected, and is not an error.
  client::Result<void> check(Changes part) {
    if (part.size() > limits::kMostTransactionOperations) {
      return tl::unexpected(client::Error{client::Errc::kLimitExceeded,
                                          "a transaction can change at most " +
                                              std::to_string(limits::kMostTransactionOperations) + " keys"});
    }
    auto verdict = client_.dry_run(guarded(part), growth_);
    if (!verdict) return tl::unexpected(verdict.error());
    for (auto& [step, message] : verdict->violations) {
      if (step < part.size()) violations_.push_back({part[step].get().key, std::move(message)});
    }
    growth_ = std::move(verdict->growth);
    warnings_.insert(verdict->warnings.begin(), verdict->warnings.end());
    accepted_ += part.size();
    return {};
  }

  /// Starts again from the cluster's current state.
  client::Result<void> check_in_parts(Changes changes) {
    growth_.clear();
    violations_.clear();
    warnings_.clear();
    accepted_ = 0;
    Progress progress;
    return for_each_part(changes, [&](Changes part) {
      progress.show("checked " + std::to_string(accepted_) + " of " + std::to_string(changes.size()) +
                    " keys");
      return check(part);
    });
  }

  const std::vector<Violation>& violations() const { return violations_; }
  const std::set<std::string>& warnings() const { return warnings_; }
  /// The number of changes before the part that failed.
  std::size_t accepted() const { return accepted_; }

 private:
  client::Client& client_;
  client::DryRunResult::Growth growth_;
  std::vector<Violation> violations_;
  std::set<std::string> warnings_;
  std::size_t accepted_ = 0;
};

tl::unexpected<client::Error> nothing_changed(const std::string& cause, client::Error error) {
  error.message = cause + ", so no keys were changed: " + error.message;
  return tl::unexpected(std::move(error));
}

std::string cause_of_rejection(client::Errc code, Changes changes, std::size_t accepted) {
  if (code == client::Errc::kLimitExceeded)
    return printable_excerpt(changes[accepted].get().key) + " cannot be written";
  if (accepted == 0) return "the change cannot be written";
  return "the change would fail after " + std::to_string(accepted) + " of " + std::to_string(changes.size()) +
         " keys";
}

}  // namespace

client::Result<WritePlan> plan_write(client::Client& client, const std::vector<KeyChange>& changes,
                                     bool atomic) {
  WritePlan plan{ordered(changes, Ordering::kByKey)};
  if (changes.empty()) return plan;
  Rehearsal rehearsal(client);
  client::Result<void> checked = rehearsal.check(plan.order);
  plan.is_split = !checked && checked.error().code == client::Errc::kLimitExceeded && changes.size() > 1;
  if (plan.is_split) {
    if (atomic)
      return nothing_changed(does_not_fit(plan.order) + ", and --atomic forbids several", checked.error());
    for (const Ordering ordering : {Ordering::kByKey, Ordering::kBalanced, Ordering::kFreeingFirst}) {
      plan.order = ordered(changes, ordering);
      checked = rehearsal.check_in_parts(plan.order);
      if (checked || checked.error().code != client::Errc::kDiskFull || !rehearsal.violations().empty())
        break;
    }
  }
  if (const std::size_t count = rehearsal.violations().size(); count > 0) {
    print_violations(rehearsal.violations());
    const std::string subject = count == 1 ? "1 change violates" : std::to_string(count) + " changes violate";
    return tl::unexpected(
        client::Error{client::Errc::kInvalidArgument, subject + " a rule; no keys were changed"});
  }
  if (checked) {
    for (const std::string& warning : rehearsal.warnings()) complain("warning: " + warning);
    return plan;
  }
  return nothing_changed(cause_of_rejection(checked.error().code, plan.order, rehearsal.accepted()),
                         checked.error());
}

client::Result<void> skip_protected_keys(client::Client& client, Difference& difference) {
  ChangeOrder deletions = ordered(difference.changes, Ordering::kByKey);
  std::erase_if(deletions, [](const KeyChange& change) { return change.after.has_value(); });
  Rehearsal rehearsal(client);
  // plan_write() reports a missing permission, so that a dry run still prints the changes.
  if (auto checked = rehearsal.check_in_parts(deletions);
      !checked && checked.error().code != client::Errc::kPermissionDenied)
    return checked;
  for (const Violation& violation : rehearsal.violations())
    difference.skipped.push_back({violation.key, HeldBy::kNoDeleteRule});
  std::ranges::sort(difference.skipped, {}, &SkippedKey::key);
  std::erase_if(difference.changes, [&rehearsal](const KeyChange& change) {
    return std::ranges::binary_search(rehearsal.violations(), change.key, {}, &Violation::key);
  });
  return {};
}

std::string does_not_fit(Changes changes) {
  return "one transaction cannot hold " + std::to_string(changes.size()) + " keys";
}

}  // namespace holdfast::cli
