#pragma once

#include <span>

#include "state/command.h"
#include "state/tables.h"
#include "state/uses.h"

/// Who may do what. It is asked before a call is carried out, and again by every member when its command is
/// applied.
namespace holdfast::state {

/// The one decision, whatever the mode. `user`: zero, or removed: nobody.
/// Errors: kNotLoggedIn; kPermissionDenied, naming the right that is missing and who can grant it.
Result<void> check_access(const Tables& tables, UserId user, std::span<const Use> uses);
/// The same without the reason.
bool has_access(const Tables& tables, UserId user, const Use& use);
/// Whether the user may list the quotas and rules of these names.
bool may_see_scope(const Tables& tables, UserId user, What what, const config::KeyRange& scope);
/// A shortcut without allocations for the most common write. False for a put with a lease.
bool allows_plain_put(const Tables& tables, UserId id, const config::Put& put);
/// Of a command that is to be applied: it passes unless a client asks and the mode is kOn.
Result<void> check_access(const Tables& tables, const Command& command);

}  // namespace holdfast::state
