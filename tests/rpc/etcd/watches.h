#pragma once

#include <string>

#include "rpc/protocols/etcd/api/watch.pb.h"
#include "tests/rpc/etcd/keys.h"

namespace holdfast::test {

inline pb::WatchCreateRequest watch_request(const std::string& key, const std::string& end = {}) {
  pb::WatchCreateRequest create;
  create.set_key(key);
  create.set_range_end(end);
  return create;
}

/// "put a=1", "delete a", each with what it replaced if that was told: "put a=2 (1)".
inline std::string text_of(const mvccpb::Event& event) {
  const bool is_put = event.type() == mvccpb::Event::PUT;
  std::string text =
      is_put ? "put " + event.kv().key() + "=" + event.kv().value() : "delete " + event.kv().key();
  if (event.has_prev_kv()) text += " (" + event.prev_kv().value() + ")";
  return text;
}
inline std::string text_of(const pb::WatchResponse& told) {
  std::string text;
  for (const auto& event : told.events()) text += (text.empty() ? "" : ", ") + text_of(event);
  return text;
}

/// A stream of watches.
class Watches {
 public:
  explicit Watches(Member& member) : stream(member, "/etcdserverpb.Watch/Watch") {}

  void create(const pb::WatchCreateRequest& create) {
    pb::WatchRequest request;
    *request.mutable_create_request() = create;
    stream.send_request(request);
  }
  /// Returns: what the stream answered.
  pb::WatchResponse created(const pb::WatchCreateRequest& request) {
    create(request);
    return next();
  }
  void cancel(std::int64_t id) {
    pb::WatchRequest request;
    request.mutable_cancel_request()->set_watch_id(id);
    stream.send_request(request);
  }
  void ask_progress() {
    pb::WatchRequest request;
    request.mutable_progress_request();
    stream.send_request(request);
  }

  /// The next message, which must come.
  pb::WatchResponse next() {
    REQUIRE(stream.wait_for(seen_ + 1));
    return stream.answers[seen_++];
  }
  /// Messages that came and were not looked at.
  std::size_t unseen() const { return stream.answers.size() - seen_; }

  Asked<pb::WatchResponse> stream;

 private:
  std::size_t seen_ = 0;
};

}  // namespace holdfast::test
