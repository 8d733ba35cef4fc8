#pragma once

#include <cstddef>

#include "base/limits.h"
#include "base/time.h"
#include "net/outgoing_queue.h"
#include "net/socket.h"

namespace holdfast::net {

struct CloseLimits {
  milliseconds duration{5000};                    ///< then the connection is closed in any case
  std::size_t dropped_bytes = 64 * limits::kMiB;  ///< beyond these nothing more is read
  milliseconds after_sending{5000};  ///< how long the peer may keep its side open after the last byte
};

/// Closes a connection so that what was sent last arrives, in the background: sends what is queued, ends the
/// stream, then reads and drops what the peer still sends until it closes its side. To close with bytes
/// unread would reset the connection, and a reset discards what the peer has not read yet. Thread: the
/// loop's. The end of the loop does not wait for it.
void close_gracefully(Socket socket, OutgoingQueue queue, CloseLimits limits = {});

}  // namespace holdfast::net
