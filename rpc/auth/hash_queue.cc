#include "rpc/auth/hash_queue.h"

#include <algorithm>
#include <utility>

namespace holdfast::rpc {

void HashQueue::add(std::string host, Job job) {
  waiting_.push_back({std::move(host), std::move(job)});
  run_next();
}

void HashQueue::done() {
  std::stable_partition(waiting_.begin(), waiting_.end(),
                        [this](const Entry& entry) { return entry.host != running_host_; });
  is_busy_ = false;
  run_next();
}

void HashQueue::run_next() {
  while (!is_busy_ && !waiting_.empty()) {
    Entry next = std::move(waiting_.front());
    waiting_.pop_front();
    running_host_ = std::move(next.host);
    is_busy_ = true;  // the job may add other jobs
    is_busy_ = next.job();
  }
}

}  // namespace holdfast::rpc
