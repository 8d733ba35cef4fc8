#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "bench/command_line.h"
#include "bench/compare/etcd/channel.h"
#include "bench/keys.h"
#include "bench/pace.h"
#include "bench/report.h"
#include "bench/run.h"
#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/api/leases.pb.h"

/// holdfast-load-etcd: put, get and lock as holdfast-bench has them, for etcd.
namespace {

using namespace holdfast;
using namespace holdfast::bench;
namespace pb = etcdserverpb;

constexpr int kErrors = 1, kWrongUsage = 2, kNotRun = 3;
constexpr std::int64_t kLeaseSeconds = 600;  // longer than any run

Instant now() {
  return Instant(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

class EtcdLoad {
 public:
  EtcdLoad(const Load& load, Recorder& recorder)
      : load_(load),
        recorder_(recorder),
        keys_(load),
        value_(load.value_bytes, 'v'),
        poll_(epoll_create1(EPOLL_CLOEXEC)) {
    for (std::size_t i = 0; i < load.connections; ++i) {
      channels_.push_back(std::make_unique<etcd::Channel>(load.endpoints[i % load.endpoints.size()]));
      epoll_event event{};
      event.events = EPOLLIN;
      event.data.ptr = channels_.back().get();
      epoll_ctl(poll_, EPOLL_CTL_ADD, channels_.back()->descriptor(), &event);
    }
  }
  ~EtcdLoad() { close(poll_); }
  EtcdLoad(const EtcdLoad&) = delete;
  EtcdLoad& operator=(const EtcdLoad&) = delete;

  void run() {
    if (load_.op == Op::kLock) {
      for (std::size_t worker = 0; worker < load_.in_flight; ++worker) grant_lease(worker);
      run_until_idle();
    }
    recorder_.start(now());
    pace_.emplace(load_, now());
    for (std::size_t worker = 0; worker < load_.in_flight; ++worker) next(worker);
    run_until_idle();
    recorder_.stop(now());
  }

 private:
  /// Told why an operation failed; empty: it succeeded.
  using Done = std::function<void(const std::string& error)>;

  template <typename Reply, typename Request, typename Then>
  void call(std::size_t worker, std::string_view method, const Request& request, Then then) {
    ++in_flight_;
    channels_[worker % channels_.size()]->call(
        method, request.SerializeAsString(),
        [this, then = std::move(then)](const std::string& error, std::string_view message) {
          --in_flight_;
          Reply reply;
          if (!error.empty()) return then(error, reply);
          const bool valid = reply.ParseFromArray(message.data(), static_cast<int>(message.size()));
          then(valid ? "" : "the response cannot be parsed", reply);
        });
  }

  void run_until_idle() {
    for (const auto& channel : channels_) channel->flush();
    Instant answered = now();
    std::array<epoll_event, 256> events;
    while (in_flight_ > 0) {
      const int ready = epoll_wait(poll_, events.data(), static_cast<int>(events.size()), 100);
      for (int i = 0; i < ready; ++i) {
        auto& channel = *static_cast<etcd::Channel*>(events[static_cast<std::size_t>(i)].data.ptr);
        channel.receive();
        channel.flush();  // the next calls of the workers whose calls were answered
      }
      if (ready > 0) answered = now();
      if (now() - answered > load_.call_timeout) throw std::runtime_error("etcd does not respond");
      recorder_.tick(now());
    }
  }

  void next(std::size_t worker) {
    const auto due = pace_->next(now());
    if (!due) return;
    const Done done = [this, worker, due = *due](const std::string& error) {
      error.empty() ? recorder_.success(due, now()) : recorder_.failure(error);
      next(worker);
    };
    load_.op == Op::kPut ? put(worker, done) : load_.op == Op::kGet ? get(worker, done) : lock(worker, done);
  }

  void put(std::size_t worker, const Done& done) {
    pb::PutRequest request;
    request.set_key(std::string(keys_.next().view()));
    request.set_value(value_);
    call<pb::PutResponse>(worker, "/etcdserverpb.KV/Put", request,
                          [done](const std::string& error, const pb::PutResponse&) { done(error); });
  }

  void get(std::size_t worker, const Done& done) {
    pb::RangeRequest request;
    request.set_key(std::string(keys_.next().view()));
    request.set_serializable(load_.serializable);
    call<pb::RangeResponse>(worker, "/etcdserverpb.KV/Range", request,
                            [done](const std::string& error, const pb::RangeResponse&) { done(error); });
  }

  void grant_lease(std::size_t worker) {
    leases_.resize(load_.in_flight);
    pb::LeaseGrantRequest request;
    request.set_ttl(kLeaseSeconds);
    call<pb::LeaseGrantResponse>(
        worker, "/etcdserverpb.Lease/LeaseGrant", request,
        [this, worker](const std::string& error, const pb::LeaseGrantResponse& granted) {
          if (!error.empty()) throw std::runtime_error("cannot grant a lease: " + error);
          leases_[worker] = granted.id();
        });
  }

  /// The calls that concurrency.Mutex of etcd's Go client makes for a lock that is free: a key is created
  /// below the lock's name, and holds it if it is the oldest there. Then it is deleted.
  void lock(std::size_t worker, const Done& done) {
    const std::string name = "/lock/bench-" + std::to_string(worker);
    const std::string key = name + "/" + std::to_string(leases_[worker]);
    pb::TxnRequest request;
    auto* const absent = request.add_compare();
    absent->set_target(pb::Compare::CREATE);
    absent->set_key(key);
    absent->set_create_revision(0);
    auto* const entry = request.add_success()->mutable_request_put();
    entry->set_key(key);
    entry->set_lease(leases_[worker]);
    auto* const oldest = request.add_success()->mutable_request_range();
    oldest->set_key(name + "/");
    oldest->set_range_end(name + "0");  // '0' follows '/'
    oldest->set_sort_target(pb::RangeRequest::CREATE);
    oldest->set_sort_order(pb::RangeRequest::ASCEND);
    oldest->set_limit(1);
    call<pb::TxnResponse>(
        worker, "/etcdserverpb.KV/Txn", request,
        [this, worker, key, done](const std::string& error, const pb::TxnResponse& entered) {
          if (!error.empty()) return done(error);
          const bool held = entered.succeeded() && entered.responses_size() == 2 &&
                            entered.responses(1).response_range().kvs(0).key() == key;
          held ? release(worker, key, done) : done("the lock is not free");
        });
  }

  void release(std::size_t worker, const std::string& key, const Done& done) {
    pb::DeleteRangeRequest request;
    request.set_key(key);
    call<pb::DeleteRangeResponse>(
        worker, "/etcdserverpb.KV/DeleteRange", request,
        [done](const std::string& error, const pb::DeleteRangeResponse&) { done(error); });
  }

  const Load& load_;
  Recorder& recorder_;
  Keys keys_;
  const std::string value_;
  std::optional<Pace> pace_;
  std::vector<std::int64_t> leases_;  // of each worker
  std::size_t in_flight_ = 0;
  const int poll_;
  std::vector<std::unique_ptr<etcd::Channel>> channels_;
};

}  // namespace

int main(int argc, char** argv) {
  int status = 0;
  const auto line = read_command_line(argc, argv, status);
  if (!line) return status;
  const Load& load = line->load;
  const bool known = load.op == Op::kPut || load.op == Op::kGet || load.op == Op::kLock;
  if (!known || load.rate > 0 || load.library || load.delete_percent > 0 || !line->plot.empty()) {
    std::cerr << "holdfast-load-etcd: supports only put, get and lock, without --rate, --library or --plot\n";
    return kWrongUsage;
  }
  try {
    Recorder recorder([](const Progress& progress) { std::cerr << progress_line(progress) << "\n"; });
    EtcdLoad(load, recorder).run();
    const Summary& summary = recorder.summary();
    if (summary.errors > 0)
      std::cerr << summary.errors << " errors, the first: " << summary.first_error << "\n";
    std::cout << (line->json ? json_line(line->op, load, summary) : text_line(line->op, load, summary))
              << std::endl;
    return has_failed(load, summary) ? kErrors : 0;
  } catch (const std::exception& e) {
    std::cerr << "holdfast-load-etcd: " << e.what() << "\n";
    return kNotRun;
  }
}
