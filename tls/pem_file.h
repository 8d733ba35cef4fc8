#pragma once

#include <string>

#include "base/result.h"

namespace holdfast::tls {

/// Returns: the certificates, private keys and revocation lists of a PEM file, as OpenSSL writes them. Text
/// between the blocks is ignored. A damaged block is an error, because it may be a revocation list.
/// Errors: kInvalidArgument, which names the file, the problem and the fix.
Result<std::string> read_pem_file(const std::string& path);

}  // namespace holdfast::tls
