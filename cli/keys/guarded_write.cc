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
#include "cli/progress.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

using Changes = std::span<const KeyChange>;

/// As many steps as members take unless their options say otherwise.
constexpr std::size_t kUsualSteps = 128;

/// If a key has changed, the second list of steps tells which. Acquiring a key and attaching it to a lease
/// both change its revision, so the comparisons also protect a key that became held after it was read.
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
    client::GetStep get{change.key};
    get.options.keys_only = true;
    transaction.otherwise.emplace_back(std::move(get));
  }
  return transaction;
}

client::Error changed_meanwhile(Changes changes, const client::TransactionResult& result) {
  const std::size_t count = std::min(changes.size(), result.steps.size());
  for (std::size_t index = 0; index < count; ++index) {
    const auto& entries = result.steps[index].found.entries;
    const std::uint64_t revision = entries.empty() ? 0 : entries.front().mod_revision;
    if (revision == changes[index].revision) continue;
    return {client::Errc::kRevisionMismatch,
            printable_excerpt(changes[index].key) + " was changed while this command ran; run it again",
            revision};
  }
  return {client::Errc::kRevisionMismatch, "a key was changed while this command ran; run it again"};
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
    if (result && !result->succeeded) written.error = changed_meanwhile(part, *result);
    if (written.error) return written;
    written.keys += part.size();
    written.revision = result->revision;
    progress.show(std::to_string(written.keys) + " of " + std::to_string(changes.size()) + " keys");
  }
  return written;
}

Written write(const Context& context, client::Client& client, Changes changes) {
  if (changes.empty()) return {};
  if (changes.size() <= limits::kMostTransactionOperations) {
    const auto result = client.transact(guarded(changes));
    if (result && result->succeeded) return {result->revision, changes.size()};
    if (result) return {0, 0, changed_meanwhile(changes, *result)};
    if (result.error().code != client::Errc::kLimitExceeded || changes.size() == 1)
      return {0, 0, result.error()};
  }
  complain("one transaction cannot hold " + std::to_string(changes.size()) +
           " keys: writing them in several transactions, each of which is atomic");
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

int write_or_show(Context& context, client::Client& client, const Difference& difference, bool dry_run) {
  if (auto checked = check(client, difference.changes); !checked) return fail(checked.error());
  if (dry_run) {
    show(context, difference, 0, "dry run: nothing was changed\n");
    return kDone;
  }
  const Written written = write(context, client, difference.changes);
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
