#include <sys/resource.h>

#include <deque>
#include <iostream>

#include "base/json_string.h"
#include "bench/fleet/instance.h"
#include "bench/runs.h"

namespace holdfast::bench {
namespace {

constexpr milliseconds kFleetTick{100};

/// The setting's value is the time of its write, so that every process can measure the propagation.
std::uint64_t unix_time_us() { return std::chrono::system_clock::now().time_since_epoch() / Duration(1); }

[[noreturn]] void abort_fleet(const std::string& reason) {
  throw kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::str(reason.c_str()));
}

void reserve_descriptors(std::uint64_t instances) {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
  if (const std::uint64_t needed = 3 * instances + 100; needed > limit.rlim_max) {
    abort_fleet("the instances need " + std::to_string(needed) + " file descriptors, but the limit is " +
                std::to_string(limit.rlim_max) + ": raise the limit, or run several processes with --shards");
  }
}

/// Starts the instances of one shard, and then changes the setting whenever all have its previous value.
class FleetRun {
 public:
  FleetRun(net::EventLoop& loop, const Load& load, Recorder& recorder)
      : loop_(loop),
        load_(load),
        recorder_(recorder),
        size_((load.instances + load.shards - 1 - load.shard) / load.shards),
        context_{loop, load, Random(load.seed + load.shard).fork(),
                 [this](std::uint64_t value) { on_setting(value); }},
        writer_(context_),
        ramp_(loop),
        tick_(loop) {}

  void run() {
    reserve_descriptors(size_);
    started_at_ = progress_at_ = loop_.now();
    recorder_.start(started_at_);
    start_instance();
    tick();
    loop_.run();
    recorder_.stop(loop_.now());
    if (most_ready_ == 0) abort_fleet("no instance became ready; the last error: " + context_.last_error);
    if (context_.expired > 0) recorder_.summary().failure = "the leases of live instances expired";
    recorder_.extra("ready", ready_);
    recorder_.extra("expired", context_.expired);
    recorder_.extra("dials", context_.dials);
  }

 private:
  void start_instance() {
    const std::uint64_t number = instances_.size() * load_.shards + load_.shard;
    instances_.emplace_back(context_, number);
    if (instances_.size() == size_) return;
    ramp_.set(started_at_ + Duration((number + load_.shards) * 1'000'000 / load_.ramp),
              [this] { start_instance(); });
  }

  void tick() {
    const Instant now = loop_.now();
    ready_ = 0;
    for (const fleet::Instance& instance : instances_) ready_ += instance.is_ready(now) ? 1 : 0;
    if (ready_ > most_ready_) {
      most_ready_ = ready_;
      progress_at_ = now;
    }
    if (is_over(now)) return loop_.stop();
    if (load_.passive) {
      print_status();
    } else if (now - progress_at_ > load_.call_timeout) {
      recorder_.summary().failure =
          "no progress within --call-timeout; the last error: " + context_.last_error;
      return loop_.stop();
    } else if (ready_ == size_ && !is_changing_ && now - progress_at_ >= std::chrono::seconds(1)) {
      change_setting();
    }
    tick_.set_after(kFleetTick, [this] { tick(); });
  }

  bool is_over(Instant now) const {
    if (load_.duration > Duration(0)) return now - started_at_ >= load_.duration;
    return !load_.passive && recorder_.summary().count >= load_.total;
  }

  void change_setting() {
    is_changing_ = true;
    writer_.close();
    const fleet::Route route{context_.random.below(load_.endpoints.size())};
    const std::string fields =
        R"("put":{"key":"/bench/fleet/setting","value":")" + std::to_string(unix_time_us()) + R"("})";
    writer_.post(route, "config/put", fields, load_.call_timeout, [this](const fleet::Response& response) {
      if (!response.is_ok()) is_changing_ = false;
    });
  }

  void on_setting(std::uint64_t value) {
    if (value < setting_) return;
    if (std::exchange(setting_, value) != value) reached_ = 0;
    if (++reached_ != size_) return;
    propagation_ = Duration(std::max(unix_time_us(), value) - value);
    progress_at_ = loop_.now();
    recorder_.success(progress_at_ - propagation_, progress_at_);
    is_changing_ = false;
  }

  void print_status() const {
    std::string error;
    write_json_string(context_.last_error, error);
    std::cout << R"({"ready":)" << ready_ << R"(,"expired":)" << context_.expired << R"(,"dials":)"
              << context_.dials << R"(,"setting":)" << setting_ << R"(,"reached":)" << reached_
              << R"(,"propagation_us":)" << propagation_.count() << R"(,"last_error":)" << error << "}\n"
              << std::flush;
  }

  net::EventLoop& loop_;
  const Load& load_;
  Recorder& recorder_;
  const std::uint64_t size_;
  fleet::Context context_;
  std::deque<fleet::Instance> instances_;
  fleet::Connection writer_;
  net::Alarm ramp_;
  net::Alarm tick_;

  Instant started_at_;
  Instant progress_at_;  // when most_ready_ last rose, or a change last reached all instances
  std::uint64_t ready_ = 0;
  std::uint64_t most_ready_ = 0;

  bool is_changing_ = false;
  std::uint64_t setting_ = 0;  // the newest value that any instance has received
  std::uint64_t reached_ = 0;  // instances that have received setting_
  Duration propagation_{0};    // of the last change that reached all instances
};

}  // namespace

void run_fleet(net::EventLoop& loop, const Load& load, Recorder& recorder) {
  FleetRun(loop, load, recorder).run();
}

}  // namespace holdfast::bench
