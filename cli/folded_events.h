#pragma once

#include <string>
#include <vector>

#include "holdfast/events.h"

namespace holdfast::cli {

bool is_key_change(const client::TimelineEvent& event);

/// Replaces a user's repeated changes of one key, or of many keys in one folder, with a single event at the
/// time of the last change. Only a busy writer's changes are folded across an event of another kind, so the
/// order of causes and effects stays visible. Folders within which `prefix` lies keep their keys, because the
/// reader has asked for these keys. `events` are oldest first.
std::vector<client::TimelineEvent> fold_key_changes(const std::vector<client::TimelineEvent>& events,
                                                    const std::string& prefix);

}  // namespace holdfast::cli
