#pragma once

#include "state/command.h"
#include "state/tables.h"

namespace holdfast::state {

/// Adds the events that follow from the running command's changes of instances and locks.
void record_changes(Tables& tables, const Operation& operation);

}  // namespace holdfast::state
