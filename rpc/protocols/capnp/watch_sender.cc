#include "rpc/protocols/capnp/watch_sender.h"

#include <utility>

namespace holdfast::rpc {

WatchSender::WatchSender(ProtocolContext& context, std::unique_ptr<WatchFeed> feed)
    : context_(context), feed_(std::move(feed)) {
  feed_->watch().tell(*this);
}

void WatchSender::resume() {
  is_paused_ = false;
  if (feed_) feed_->watch().tell_again();
}

void WatchSender::delivered() {
  is_paused_ = false;
  if (feed_ && (has_new_batch_ || feed_->is_inside_batch())) resume();
}

void WatchSender::ready() {
  has_new_batch_ = true;
  if (!is_paused_) send_next();
}

void WatchSender::send_next() {
  is_paused_ = true;
  auto exception = kj::runCatchingExceptions([this] {
    if (!has_room()) return wait_for_room();
    if (!feed_->is_inside_batch()) has_new_batch_ = false;
    const auto event = feed_->next(context_);
    if (!event) {
      close();
      end(event.error());
    } else if (*event) {
      send(*event);
    } else {
      is_paused_ = false;
    }
  });
  if (exception != nullptr) close();
}

}  // namespace holdfast::rpc
