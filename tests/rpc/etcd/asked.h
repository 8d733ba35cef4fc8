#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "rpc/protocols/etcd/method.h"
#include "tests/catch.h"
#include "tests/rpc/cluster.h"

namespace holdfast::test {

namespace pb = ::etcdserverpb;
namespace etcd = rpc::etcd;

/// A call of etcd's API on one member, without a connection. Answers are of the type `Answered`.
template <typename Answered>
class Asked final : public etcd::Responder {
 public:
  /// A unary call, or one whose answers are streamed.
  Asked(Member& member, std::string_view path, const google::protobuf::Message& request,
        bool is_encrypted = false)
      : Asked(member, path, &request, is_encrypted) {}
  /// One whose requests are streamed: send_request().
  Asked(Member& member, std::string_view path) : Asked(member, path, nullptr, false) {}
  Asked(const Asked&) = delete;

  void send_request(const google::protobuf::Message& request) { work_->receive(request); }
  void end_requests() { work_->requests_ended(); }
  /// What waits for room goes on.
  void make_room() {
    room = true;
    if (waiting_) std::exchange(waiting_, {})();
  }
  /// The caller has gone.
  void drop() { work_.reset(); }

  /// Runs the loop until there are so many answers, or the call is over. Returns: there are so many.
  bool wait_for(std::size_t answers_wanted) {
    cluster_.run_until([&] { return answers.size() >= answers_wanted || status; });
    return answers.size() >= answers_wanted;
  }
  /// Runs the loop until the call is over.
  const etcd::Status& ended() {
    REQUIRE(cluster_.run_until([&] { return status.has_value(); }));
    if (work_ && status->is_ok()) work_->delivered();
    return *status;
  }
  /// The only answer to a call that succeeded.
  const Answered& answer() {
    INFO(ended().message);
    REQUIRE(status->is_ok());
    REQUIRE(answers.size() == 1);
    return answers.front();
  }

  std::vector<Answered> answers;
  std::optional<etcd::Status> status;
  bool is_queued = false;  ///< it waits for other callers, or did
  bool room = true;        ///< what has_room() says, as long as there are fewer answers than this:
  std::size_t most_answers = SIZE_MAX;

 private:
  Asked(Member& member, std::string_view path, const google::protobuf::Message* request, bool is_encrypted)
      : cluster_(member.cluster) {
    const etcd::Method* const method = etcd::find_method(path);
    REQUIRE(method);
    rpc::ProtocolContext& context = member.server->protocols();
    const etcd::Invocation invocation{context, context.admit({}), {}, false, is_encrypted};
    work_ = method->begin(invocation, *this, request);
  }

  void send(const google::protobuf::Message& message) override {
    answers.push_back(static_cast<const Answered&>(message));
  }
  void send(const pb::RangeResponse& rest, std::vector<config::KeyValue> keys, bool keys_only) override {
    if constexpr (std::is_same_v<Answered, pb::RangeResponse>) {
      Answered& answered = answers.emplace_back(rest);
      for (const config::KeyValue& key : keys) {
        auto& out = *answered.add_kvs();
        out.set_key(std::string(key.key()));
        if (!keys_only) out.set_value(std::string(key.value()));
        out.set_create_revision(static_cast<std::int64_t>(key.create_revision().value()));
        out.set_mod_revision(static_cast<std::int64_t>(key.mod_revision().value()));
        out.set_version(static_cast<std::int64_t>(key.version()));
        out.set_lease(static_cast<std::int64_t>(key.lease().value()));
      }
    } else {
      FAIL("a range is no answer to this method");
    }
  }
  void send(const google::protobuf::Message& rest, std::shared_ptr<etcd::WatchEvents> events) override {
    std::string bytes;
    auto encode = etcd::WatchEvents::encode(events, etcd::WatchEvents::kProtobuf);
    while (!encode(bytes)) continue;
    REQUIRE(bytes.size() == events->protobuf_bytes());
    REQUIRE(answers.emplace_back().ParseFromString(rest.SerializeAsString() + bytes));
  }
  void joined_queue() override { is_queued = true; }
  void end(const etcd::Status& ended) override { status = ended; }
  bool has_room() const override { return room && answers.size() < most_answers; }
  void when_room(Callback<void()> then) override { waiting_ = std::move(then); }

  Cluster& cluster_;
  Callback<void()> waiting_;
  std::unique_ptr<etcd::Work> work_;
};

/// A unary call that succeeds.
template <typename Answered>
Answered ask(Member& member, std::string_view path, const google::protobuf::Message& request) {
  return Asked<Answered>(member, path, request).answer();
}

}  // namespace holdfast::test
