#pragma once

#include <kj/async-io.h>

#include <cstddef>
#include <string>

#include "base/result.h"

namespace holdfast::rpc::http {

constexpr std::size_t kBodyPieceBytes = std::size_t{16} << 10U;

/// Appends the rest of a request's body to `out`. Resolves to false if there is more than `most`.
kj::Promise<bool> read_body(kj::AsyncInputStream& in, std::string& out, std::size_t most);
/// The error for a body that has more than `most` bytes.
Error body_too_large(std::size_t most);

}  // namespace holdfast::rpc::http
