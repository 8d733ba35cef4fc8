#pragma once

#include "state/command.h"
#include "state/tables.h"

namespace holdfast::state {

timeline::Cause cause_of(const Operation& operation);

/// Adds the events that follow from the running command's changes of instances and locks.
void record_changes(Tables& tables, timeline::Cause cause);

}  // namespace holdfast::state
