#pragma once

#include <capnp/message.h>

#include "base/result.h"
#include "peer/codec.h"

/// The last word of a frame is its checksum. No pointer leads to that word.
/// Ref: docs/internals/formats/peer.md#framing
namespace holdfast::peer {

/// Requires: `frame` is a message, followed by one spare word.
Frame add_checksum(Frame frame);
Frame frame_with_checksum(capnp::MessageBuilder& message);

bool has_checksum(kj::ArrayPtr<const capnp::word> frame);
/// Errors: kInvalidArgument if the checksum is missing or wrong.
Result<void> verify_checksum(kj::ArrayPtr<const capnp::word> frame);
/// Decodes a frame of a handshake, and verifies its checksum if it has one. A member of an early release
/// sends none, and must still receive the explanation of its refusal.
Result<Decoded> decode_greeting(kj::ArrayPtr<const capnp::word> frame);

}  // namespace holdfast::peer
