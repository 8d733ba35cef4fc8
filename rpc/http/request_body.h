#pragma once

#include <kj/async-io.h>

#include <cstddef>
#include <string>

namespace holdfast::rpc::http {

constexpr std::size_t kBodyPieceBytes = std::size_t{16} << 10U;

/// Appends the rest of a request's body to `out`. Resolves to false if there is more than `most`.
kj::Promise<bool> read_body(kj::AsyncInputStream& in, std::string& out, std::size_t most);

}  // namespace holdfast::rpc::http
