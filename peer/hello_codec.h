#pragma once

#include <schema/peer.capnp.h>

#include <cstddef>
#include <string>

#include "peer/codec.h"

/// The part of the codec for frames in which a process describes itself. The readers throw if a frame is
/// damaged, and decode() catches that.
namespace holdfast::peer {

/// What a stranger may put into our log file: no line breaks, no escape sequences, no novels.
std::string tame(capnp::Text::Reader text, std::size_t max_bytes);

Hello read_hello(schema::Hello::Reader in);
node::MemberReport read_report(schema::MemberReport::Reader in);

}  // namespace holdfast::peer
