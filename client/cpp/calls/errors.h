#pragma once

#include "base/result.h"
#include "holdfast/result.h"

namespace holdfast::sdk {

/// What the user is told.
client::Error to_public(Error error);
/// Of every call where OwnerProcess::is_forked().
client::Error made_before_fork();

}  // namespace holdfast::sdk
