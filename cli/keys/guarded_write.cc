#include "cli/keys/guarded_write.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "cli/command.h"
#include "cli/keys/commands.h"
#include "cli/keys/rule_check.h"
#include "cli/progress.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

using Changes = std::span<const KeyChange>;

/// The size of the parts of a split change. Every released version accepts it by default.
constexpr std::size_t kUsualSteps = 128;

/// Acquiring a key and attaching it to a lease both change its revision, so the comparisons also protect a
/// key that became held after it was read. There is no else branch: with a read for each key, 10,000 changes
/// could exceed the size of a message.
client::Transaction guarded(Changes changes) {
  client::Transaction transaction;
  for (const KeyChange& change : changes) {
    transaction.compares.push_back(client::at_revision(change.key, change.revision));
    if (change.after) {
      client::PutStep put{change.key, change.after->value, change.after->lease};
      // Setting flags needs feature level 10, so unchanged flags are not sent.
      if (change.after->flags != (change.before ? change.before->flags : 0)) put.flags = change.after->flags;
      transaction.then.emplace_back(std::move(put));
    } else {
      transaction.then.emplace_back(client::DeleteStep{change.key});
    }
  }
  return transaction;
}

/// Returns: null if the keys cannot be read, or if all have the expected revision again.
const KeyChange* find_outdated(client::Client& client, Changes changes) {
  if (changes.size() == 1) return &changes.front();
  const std::string& first = changes.front().key;
  client::GetOptions options;
  options.prefix = true;
  options.keys_only = true;
  const auto found = get_all(
      client, std::string(first.begin(), std::ranges::mismatch(first, changes.back().key).in1), options);
  if (!found) return nullptr;
  for (const KeyChange& change : changes) {
    const auto entry = std::ranges::lower_bound(found->entries, change.key, {}, &client::KeyValue::key);
    const bool exists = entry != found->entries.end() && entry->key == change.key;
    if ((exists ? entry->mod_revision : 0) != change.revision) return &change;
  }
  return nullptr;
}

client::Error changed_meanwhile(client::Client& client, Changes changes) {
  const KeyChange* const change = find_outdated(client, changes);
  return {client::Errc::kRevisionMismatch, (change == nullptr ? "a key" : printable_excerpt(change->key)) +
                                               " was changed while this command ran; run it again"};
}

/// Asks whether the cluster takes such a key and value: with a comparison of the same size, which writes
/// nothing.
client::Result<void> check(client::Client& client, const KeyChange& change) {
  client::Transaction transaction;
  transaction.compares = {client::at_revision(change.key, 0),
                          client::has_value(change.key, change.after->value)};
  const auto result = client.transact(transaction);
  if (result) return {};
  client::Error error = result.error();
  error.message =
      printable_excerpt(change.key) + " cannot be written, so no keys were changed: " + error.message;
  return tl::unexpected(std::move(error));
}

/// What holds for the largest change, and the longest and the shortest key, holds for all.
client::Result<void> check(client::Client& client, Changes changes) {
  std::vector<const KeyChange*> puts;
  for (const KeyChange& change : changes) {
    if (change.after) puts.push_back(&change);
  }
  if (puts.empty()) return {};
  const auto by_key = [](const KeyChange* a, const KeyChange* b) { return a->key.size() < b->key.size(); };
  const auto by_size = [](const KeyChange* a, const KeyChange* b) {
    return a->key.size() + a->after->value.size() < b->key.size() + b->after->value.size();
  };
  const auto [shortest, longest] = std::minmax_element(puts.begin(), puts.end(), by_key);
  const std::set<const KeyChange*> extremes = {*std::max_element(puts.begin(), puts.end(), by_size),
                                               *shortest, *longest};
  for (const KeyChange* const change : extremes) {
    if (auto fits = check(client, *change); !fits) return fits;
  }
  return {};
}

struct Written {
  std::uint64_t revision = 0;  ///< of the last change; 0: there was nothing to change
  std::size_t keys = 0;
  std::optional<client::Error> error = {};  ///< the others were not written
};

Written write_in_parts(client::Client& client, Changes changes) {
  Written written;
  Progress progress;
  std::size_t most = kUsualSteps;
  while (written.keys < changes.size()) {
    const Changes part = changes.subspan(written.keys, std::min(most, changes.size() - written.keys));
    const auto result = client.transact(guarded(part));
    if (!result && result.error().code == client::Errc::kLimitExceeded && part.size() > 1) {
      most = part.size() / 2;
      continue;
    }
    if (!result) written.error = result.error();
    if (result && !result->succeeded) written.error = changed_meanwhile(client, part);
    if (written.error) return written;
    written.keys += part.size();
    written.revision = result->revision;
    progress.show(std::to_string(written.keys) + " of " + std::to_string(changes.size()) + " keys");
  }
  return written;
}

/// Errors: kLimitExceeded if no member accepts so many changes in one transaction.
client::Result<client::TransactionResult> transact_all(client::Client& client, Changes changes,
                                                       client::Transaction (*build)(Changes)) {
  if (changes.size() <= limits::kMostTransactionOperations) return client.transact(build(changes));
  return tl::unexpected(client::Error{
      client::Errc::kLimitExceeded,
      "a transaction can change at most " + std::to_string(limits::kMostTransactionOperations) + " keys"});
}

/// A transaction that writes nothing, but counts against a member's limits exactly as guarded() does. A
/// delete counts both ends of its range.
client::Transaction size_probe(Changes changes) {
  client::Transaction transaction;
  for (const KeyChange& change : changes) {
    const std::size_t bytes =
        change.key.size() + (change.after ? change.after->value.size() : change.key.size() + 1);
    transaction.compares.push_back(client::has_value(change.key, std::string(bytes, ' ')));
  }
  return transaction;
}

bool needs_split(const client::Error& error, Changes changes) {
  return error.code == client::Errc::kLimitExceeded && changes.size() > 1;
}

std::string does_not_fit(Changes changes) {
  return "one transaction cannot hold " + std::to_string(changes.size()) + " keys";
}

client::Error atomic_error(Changes changes, const client::Error& limit) {
  return {limit.code, does_not_fit(changes) +
                          ", and --atomic forbids several, so no keys were changed: " + limit.message};
}

/// Errors: kPermissionDenied if the caller may not write one of the keys.
client::Result<void> check_permission(client::Client& client, Changes changes) {
  const auto caller = client.show_auth(client::AuthSubject::kCaller);
  if (!caller || caller->mode != client::AuthMode::kOn || caller->users.empty()) return {};
  const auto check_range = [&](const KeyChange& first, const KeyChange& last) {
    return client.check_right(caller->users.front().name, {client::Right::Kind::kKeys, client::Right::kWrite,
                                                           first.key, last.key + '\0'});
  };
  // A denied range can be missing only keys that do not change, so it is halved until a key is denied.
  for (std::vector<Changes> ranges = {changes}; !ranges.empty();) {
    const Changes range = ranges.back();
    ranges.pop_back();
    const auto checked = check_range(range.front(), range.back());
    if (!checked) return {};  // the checks that follow report an outage
    if (checked->allowed) continue;
    if (range.size() == 1)
      return tl::unexpected(client::Error{client::Errc::kPermissionDenied, checked->reason});
    ranges.push_back(range.subspan(range.size() / 2));
    ranges.push_back(range.first(range.size() / 2));
  }
  return {};
}

/// Returns the error that write() would return, as far as it can be known without writing.
client::Result<void> rehearse(client::Client& client, const std::vector<KeyChange>& changes, bool atomic) {
  if (changes.empty()) return {};
  if (auto permitted = check_permission(client, changes); !permitted) return permitted;
  if (auto allowed = check_rules(client, changes); !allowed) return allowed;
  const auto result = transact_all(client, changes, size_probe);
  if (result) return {};
  if (!needs_split(result.error(), changes)) return tl::unexpected(result.error());
  if (atomic) return tl::unexpected(atomic_error(changes, result.error()));
  complain(does_not_fit(changes) +
           ": they would be written in several transactions, so the change would not be atomic");
  return {};
}

Written write(const Context& context, client::Client& client, const std::vector<KeyChange>& changes,
              bool atomic) {
  if (changes.empty()) return {};
  const auto result = transact_all(client, changes, guarded);
  if (result && result->succeeded) return {result->revision, changes.size()};
  if (result) return {0, 0, changed_meanwhile(client, changes)};
  const client::Error& error = result.error();
  if (error.code == client::Errc::kInvalidArgument) {
    // The member reports only the first violation of a rule.
    const auto allowed = check_rules(client, changes);
    if (!allowed && allowed.error().code == error.code) return {0, 0, allowed.error()};
  }
  if (!needs_split(error, changes)) return {0, 0, error};
  if (atomic) return {0, 0, atomic_error(changes, error)};
  if (auto allowed = check_rules(client, changes); !allowed) return {0, 0, allowed.error()};
  complain(
      does_not_fit(changes) +
      ": writing them in several transactions, so the change is not atomic; --atomic rejects such a change");
  client::Client writer = context.connect_for_many();
  return write_in_parts(writer, changes);
}

/// `done`: the last line if there was something to change. `revision`: of the last change; 0: none was made.
void show(Context& context, const Difference& difference, std::uint64_t revision, const std::string& done) {
  context.output.show(
      [&] {
        return to_text(difference, context.output) +
               (difference.changes.empty() ? "nothing to change\n" : done);
      },
      [&] {
        Json json = to_json(difference);
        json["revision"] = revision == 0 ? Json() : Json(revision);
        json["skipped"] = list_json(difference.skipped, [](const SkippedKey& key) { return to_json(key); });
        return json;
      });
  for (const SkippedKey& key : difference.skipped) complain("skipped " + to_text(key));
  if (!difference.skipped.empty())
    complain(std::string("to change the skipped keys too, use ") + kIncludeHeldOption);
}

}  // namespace

void add_write_options(CLI::App& command, WriteOptions& target) {
  command.add_flag(
      "--atomic", target.atomic,
      "Fail without writing if the changes do not fit in one transaction (default: use several)");
  command.add_flag("--dry-run", target.dry_run, "Show and validate the changes without applying them");
}

int write_or_show(Context& context, client::Client& client, const Difference& difference,
                  const WriteOptions& options) {
  if (auto checked = check(client, difference.changes); !checked) return fail(checked.error());
  if (options.dry_run) {
    show(context, difference, 0, "dry run: nothing was changed\n");
    const auto possible = rehearse(client, difference.changes, options.atomic);
    return possible ? kDone : fail(possible.error());
  }
  const Written written = write(context, client, difference.changes, options.atomic);
  if (!written.error) {
    show(context, difference, written.revision, "revision " + std::to_string(written.revision) + "\n");
    return kDone;
  }
  const int status = fail(*written.error);
  if (written.keys == 0) return status;
  complain(std::to_string(written.keys) + " of " + std::to_string(difference.changes.size()) +
           " keys were written before the error; run the same command again to write the rest");
  return kUnavailable;
}

}  // namespace holdfast::cli
