#include "client/cpp/session/watch_position.h"

#include <algorithm>

#include "base/seeded_bug.h"

namespace holdfast::session {

WatchPosition::Seen WatchPosition::seen() const {
  if (!next_) {
    return {};
  }
  return {cluster_, delivered_of_next_ > 0 ? next_ : next_.previous(), epoch_};
}

void WatchPosition::served(const Seen& before) {
  cluster_ = before.cluster;
  if (epoch_ == 0 && before.revision == seen().revision) {
    epoch_ = before.epoch;
  }
}

std::size_t WatchPosition::take(const std::vector<Revision>& revisions, Revision next_revision,
                                std::uint64_t epoch) {
  // Requires of the member: what it sends is at next() or later; anything older was delivered, and is
  // dropped.
  std::size_t dropped = 0;
  for (Revision revision : revisions) {
    if (revision < next_) {
      ++dropped;
    } else if (revision == next_ && to_skip_ > 0 && !HOLDFAST_SEEDED_BUG(client_watch_repeats_what_it_had)) {
      --to_skip_;
      ++dropped;
    } else {
      break;
    }
  }
  for (std::size_t i = dropped; i < revisions.size(); ++i) {
    if (revisions[i] == next_) {
      ++delivered_of_next_;
    } else {
      // A later revision begins: the one that next_ stood at is whole.
      next_ = revisions[i];
      delivered_of_next_ = 1;
      to_skip_ = 0;
    }
  }
  if (next_revision > next_) {
    next_ = next_revision;
    delivered_of_next_ = 0;
    to_skip_ = 0;
  }
  const Revision covered = std::max(revisions.empty() ? Revision() : revisions.back(),
                                    next_revision ? next_revision.previous() : Revision());
  if (covered == seen().revision) {
    epoch_ = epoch;  // else it speaks of less than is known
  }
  return dropped;
}

}  // namespace holdfast::session
