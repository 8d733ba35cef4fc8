#include "tests/chaos/etcd_clients.h"

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "net/event_loop.h"
#include "net/kj_time.h"
#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/api/watch.pb.h"
#include "tests/chaos/dial.h"
#include "tests/rpc/etcd/grpc_client.h"

namespace holdfast::chaos {

namespace {

namespace pb = ::etcdserverpb;
using rpc::etcd::Code;
using rpc::etcd::Refusal;
using rpc::etcd::Status;
using test::GrpcClient;

// A member may be stopped for longer than it was given to answer; then the connection is given up.
constexpr milliseconds kEtcdPatience{8000};
// A watch asks for its progress so often, and goes elsewhere if nothing at all comes for so long.
constexpr milliseconds kBetweenQuestions{500};
constexpr milliseconds kLongestSilence{5000};

void add_breach(const Job& job, const std::string& what) {
  Record breach;
  breach.kind = Kind::kBreach;
  breach.client = job.client;
  breach.call = breach.end = clock_now();
  breach.value = what;
  job.history.add(breach);
}

/// What a status says about the effect of a call. Whatever nobody may be told here becomes a breach.
Answer judged(const Status& status, const Job& job, const Record& call) {
  using namespace rpc::etcd::refusals;
  const auto is_one_of = [&](std::initializer_list<Refusal> all) {
    return std::any_of(all.begin(), all.end(), [&](const Refusal& one) { return status == one.status(); });
  };
  if (status.is_ok()) return Answer::kDone;
  const bool had_no_effect =
      is_one_of({kTooManyRequests, kNoSpace, kLeaderChanged, kStopped, kNotCapable, GrpcClient::kNotTaken});
  if (had_no_effect) return Answer::kFailed;
  if (!is_one_of({kTimedOut, GrpcClient::kLost}) && status.code != Code::kDeadlineExceeded) {
    add_breach(job,
               to_line(call) + ": " + std::to_string(static_cast<int>(status.code)) + ": " + status.message);
  }
  return Answer::kUnknown;
}

/// Returns: null if the member does not answer. Behind its door in the proxy there may be nobody.
std::unique_ptr<GrpcClient> connect(net::EventLoop& loop, const std::string& endpoint,
                                    const net::Encryption& encryption) {
  auto socket = dial(loop, endpoint, encryption);
  if (!socket) return nullptr;
  auto client = std::make_unique<GrpcClient>(std::move(*socket));
  const std::int64_t give_up = clock_now() + Duration(kConnectTimeout).count();
  while (!client->is_greeted() && !client->is_lost() && clock_now() < give_up) {
    loop.run_until(loop.timer().afterDelay(net::to_kj(milliseconds(1))));
  }
  return client->is_greeted() ? std::move(client) : nullptr;
}

std::uint64_t revision_of(const pb::ResponseHeader& header) {
  return static_cast<std::uint64_t>(header.revision());
}

void read_key(const mvccpb::KeyValue& key, Record& record) {
  record.present = true;
  record.value = key.value();
  record.revision = static_cast<std::uint64_t>(key.mod_revision());
  record.create_revision = static_cast<std::uint64_t>(key.create_revision());
  record.version = static_cast<std::uint64_t>(key.version());
}

class EtcdWriter {
 public:
  EtcdWriter(const Job& job, std::size_t keys)
      : job_(job), keys_(keys), random_(job.seed), encryption_(encryption_of(job.certs)) {}

  void work() {
    while (!job_.stop.wait_for(milliseconds(random_.between(1, 12)))) {
      if (!client_ || client_->is_lost()) client_ = connect(loop_, job_.endpoints.front(), encryption_);
      if (client_) {
        call();
      } else {
        job_.stop.wait_for(milliseconds(100));  // it is down, or cut off
      }
    }
  }

 private:
  void call() {
    const std::string key = kPrefix + "k" + std::to_string(random_.below(keys_));
    const std::uint64_t dice = random_.below(100);
    if (dice < 40) {
      get(key);
    } else if (dice < 50) {
      get_in_transaction(key);
    } else if (dice < 92) {
      write(Kind::kPut, key, dice < 65 ? std::nullopt : known_[key]);
    } else {
      write(Kind::kDelete, key, random_.chance(50) ? known_[key] : std::nullopt);
    }
  }

  /// Returns: whether it was answered with what was asked for.
  bool ask(std::string_view method, const google::protobuf::Message& request,
           google::protobuf::Message& answer, Record& record) {
    const milliseconds timeout(random_.between(600, 4000));
    record.call = clock_now();
    auto no_answer =
        loop_.timer().afterDelay(net::to_kj(kEtcdPatience)).then([] { return GrpcClient::kLost.status(); });
    const Status status =
        loop_.run_until(client_->ask(method, request, answer, timeout).exclusiveJoin(kj::mv(no_answer)));
    record.end = clock_now();
    // It would still fill in the answer.
    if (status == GrpcClient::kLost.status()) client_.reset();
    record.answer = judged(status, job_, record);
    return status.is_ok();
  }

  Record begin(Kind kind, const std::string& key) const {
    Record record;
    record.kind = kind;
    record.client = job_.client;
    record.key = key;
    return record;
  }

  static pb::RangeRequest range_of(const std::string& key) {
    pb::RangeRequest request;
    request.set_key(key);
    return request;
  }

  void get(const std::string& key) {
    Record record = begin(Kind::kGet, key);
    pb::RangeResponse answer;
    if (ask("/etcdserverpb.KV/Range", range_of(key), answer, record))
      note_read(answer, answer.header(), record);
    job_.history.add(record);
  }

  void get_in_transaction(const std::string& key) {
    Record record = begin(Kind::kGet, key);
    pb::TxnRequest request;
    *request.add_success()->mutable_request_range() = range_of(key);
    pb::TxnResponse answer;
    if (ask("/etcdserverpb.KV/Txn", request, answer, record)) {
      note_read(answer.responses(0).response_range(), answer.header(), record);
    }
    job_.history.add(record);
  }

  void note_read(const pb::RangeResponse& found, const pb::ResponseHeader& header, Record& record) {
    record.store_revision = revision_of(header);
    if (found.kvs_size() > 0) read_key(found.kvs(0), record);
    known_[record.key] = record.revision;
  }

  /// If the key's last change was at `expected`, or it is not there and that is 0; whatever it is if nothing
  /// is expected.
  void write(Kind kind, const std::string& key, std::optional<std::uint64_t> expected) {
    Record record = begin(kind, key);
    record.conditional = expected.has_value();
    record.expected = expected.value_or(0);
    pb::RequestOp operation;
    if (kind == Kind::kPut) {
      record.value = std::to_string(job_.client) + "." + std::to_string(++puts_);
      operation.mutable_request_put()->set_key(key);
      operation.mutable_request_put()->set_value(record.value);
    } else {
      operation.mutable_request_delete_range()->set_key(key);
    }
    expected ? write_if(operation, record) : write_plainly(operation, record);
    job_.history.add(record);
  }

  void write_plainly(const pb::RequestOp& operation, Record& record) {
    if (operation.has_request_put()) {
      pb::PutResponse answer;
      if (ask("/etcdserverpb.KV/Put", operation.request_put(), answer, record))
        note_put(answer.header(), record);
    } else {
      pb::DeleteRangeResponse answer;
      if (ask("/etcdserverpb.KV/DeleteRange", operation.request_delete_range(), answer, record)) {
        note_deletion(answer, answer.header(), record);
      }
    }
  }

  void write_if(const pb::RequestOp& operation, Record& record) {
    pb::TxnRequest request;
    auto& compare = *request.add_compare();
    compare.set_key(record.key);
    compare.set_target(pb::Compare::MOD);
    compare.set_mod_revision(static_cast<std::int64_t>(record.expected));
    *request.add_success() = operation;
    *request.add_failure()->mutable_request_range() = range_of(record.key);
    pb::TxnResponse answer;
    if (!ask("/etcdserverpb.KV/Txn", request, answer, record)) return;
    const pb::ResponseOp& outcome = answer.responses(0);
    if (!answer.succeeded()) {
      record.answer = Answer::kMismatch;
      const auto& found = outcome.response_range();
      record.revision = found.kvs_size() > 0 ? static_cast<std::uint64_t>(found.kvs(0).mod_revision()) : 0;
      known_[record.key] = record.revision;
    } else if (record.kind == Kind::kPut) {
      note_put(answer.header(), record);
    } else {
      note_deletion(outcome.response_delete_range(), answer.header(), record);
    }
  }

  void note_put(const pb::ResponseHeader& header, Record& record) {
    known_[record.key] = record.revision = revision_of(header);
  }
  void note_deletion(const pb::DeleteRangeResponse& done, const pb::ResponseHeader& header, Record& record) {
    record.revision = revision_of(header);
    record.present = done.deleted() > 0;
    known_[record.key] = 0;
  }

  const Job& job_;
  const std::size_t keys_;
  Random random_;
  net::EventLoop loop_;
  const net::Encryption encryption_;
  std::unique_ptr<GrpcClient> client_;
  std::uint64_t puts_ = 0;
  std::map<std::string, std::optional<std::uint64_t>> known_;  // the last revision of a key that it was told
};

class Watcher {
 public:
  explicit Watcher(const Job& job) : job_(job), encryption_(encryption_of(job.certs)) {}

  void work() {
    for (std::size_t i = 0; !is_over() && !job_.stop.is_set(); ++i) {
      const std::string& endpoint = job_.endpoints[i % job_.endpoints.size()];
      if (const auto client = connect(loop_, endpoint, encryption_)) {
        watch(*client);
      } else {
        job_.stop.wait_for(milliseconds(100));
      }
    }
    if (!has_seen_end_) add_breach(job_, "the watch never saw the last change");
  }

 private:
  bool is_over() const { return has_seen_end_ || is_broken_; }

  /// Until its stream ends, or nothing comes any more.
  void watch(GrpcClient& client) {
    bool has_ended = false;
    const GrpcClient::Number stream =
        client.begin("/etcdserverpb.Watch/Watch", {[this](std::string_view message) { take(message); },
                                                   [&has_ended](const Status&) { has_ended = true; }});
    pb::WatchRequest create;
    auto& asked = *create.mutable_create_request();
    asked.set_key(kPrefix);
    std::string end = kPrefix;
    ++end.back();
    asked.set_range_end(end);
    asked.set_start_revision(static_cast<std::int64_t>(next_));
    asked.set_prev_kv(true);
    client.send(stream, create);
    pb::WatchRequest progress;
    progress.mutable_progress_request();
    heard_ = clock_now();
    while (!has_ended && !is_over() && !job_.stop.is_set() &&
           clock_now() < heard_ + Duration(kLongestSilence).count()) {
      loop_.run_until(loop_.timer().afterDelay(net::to_kj(kBetweenQuestions)));
      client.send(stream, progress);
    }
  }

  void take(std::string_view bytes) {
    heard_ = clock_now();
    pb::WatchResponse message;
    if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      return fail("no answer of a watch");
    if (message.canceled()) return fail("watch ended: " + message.ShortDebugString());
    for (const mvccpb::Event& event : message.events()) note(event);
    // That is promised by a message without events, too.
    if (!message.created()) next_ = std::max(next_, revision_of(message.header()) + 1);
  }

  void note(const mvccpb::Event& event) {
    Record record;
    read_key(event.kv(), record);
    record.kind = Kind::kEvent;
    record.client = job_.client;
    record.call = record.end = heard_;
    record.key = event.kv().key();
    record.present = event.type() == mvccpb::Event::PUT;
    job_.history.add(record);
    // What was there before, as it was told: nothing, if the key was not there.
    const std::uint64_t before = std::exchange(known_[record.key], record.present ? record.revision : 0);
    if (static_cast<std::uint64_t>(event.prev_kv().mod_revision()) != before) {
      fail("the key was changed last at " + std::to_string(before) + ", not as in " +
           event.ShortDebugString());
    }
    if (record.key == kEndKey) has_seen_end_ = true;
  }

  void fail(const std::string& why) {
    if (!std::exchange(is_broken_, true)) add_breach(job_, why);
  }

  const Job& job_;
  net::EventLoop loop_;
  const net::Encryption encryption_;
  std::uint64_t next_ = 1;  // the first revision that it was not told
  std::int64_t heard_ = 0;
  std::map<std::string, std::uint64_t> known_;  // revision of each key's last change; 0: it is not there
  bool has_seen_end_ = false;
  bool is_broken_ = false;
};

}  // namespace

void write_keys_as_etcd(const Job& job, std::size_t keys) { EtcdWriter(job, keys).work(); }
void watch_changes_as_etcd(const Job& job) { Watcher(job).work(); }

}  // namespace holdfast::chaos
