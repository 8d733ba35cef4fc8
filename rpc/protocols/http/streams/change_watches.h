#pragma once

#include <kj/async.h>

#include <memory>

#include "base/callback.h"
#include "rpc/protocols/capnp/watch_feed.h"
#include "rpc/protocols/http/v1/event_stream.h"

/// Watches of keys and services, whose events contain changes.
namespace holdfast::rpc::http {

/// Passes an event to EventStream::send().
using SendEvent = Callback<kj::Promise<void>(const std::shared_ptr<EncodedEvent>&)>;

/// Sends the feed's events while the stream has room, starting in a later turn. Resolves with the error that
/// ends the watch. Dropping the promise closes the watch. The stream must outlive the promise.
kj::Promise<Error> send_changes(ProtocolContext& context, std::unique_ptr<WatchFeed> feed,
                                EventStream& stream, SendEvent send);

}  // namespace holdfast::rpc::http
