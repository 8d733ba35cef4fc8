#pragma once

#include "base/result.h"
#include "holdfast/tls.h"
#include "net/encryption.h"

namespace holdfast::sdk {

/// Reads the files that the options name. Errors: kInvalidArgument, naming the file and what is wrong with
/// it.
Result<net::Encryption> encryption_of(const client::TlsOptions& options);

}  // namespace holdfast::sdk
