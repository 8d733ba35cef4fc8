#pragma once

#include <kj/async.h>

#include <cstddef>
#include <string>

#include "base/callback.h"
#include "rpc/http/client.h"

namespace holdfast::rpc::http {

/// How much of a large response is encoded in one turn.
constexpr std::size_t kBytesEncodedPerTurn = std::size_t{32} << 10U;

/// Runs `encode` in the connection's turn in the fair queue, and charges the bytes that it appends to `text`.
/// Resolves to the result of `encode`. If the promise is dropped first, neither argument is used.
kj::Promise<bool> encode_in_turn(Client& client, const std::string& text, Callback<bool()> encode);

}  // namespace holdfast::rpc::http
