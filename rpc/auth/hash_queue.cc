#include "rpc/auth/hash_queue.h"

#include <algorithm>
#include <utility>

namespace holdfast::rpc {

void HashQueue::add(std::string host, std::string user, Job job) {
  waiting_.push_back({std::move(host), std::move(user), std::move(job)});
  run_next();
}

void HashQueue::done() {
  std::stable_partition(waiting_.begin(), waiting_.end(),
                        [this](const Entry& entry) { return entry.host != running_host_; });
  std::stable_partition(waiting_.begin(), waiting_.end(),
                        [this](const Entry& entry) { return entry.user != running_user_; });
  is_busy_ = false;
  run_next();
}

void HashQueue::run_next() {
  while (!is_busy_ && !waiting_.empty()) {
    Entry next = std::move(waiting_.front());
    waiting_.pop_front();
    running_host_ = std::move(next.host);
    running_user_ = std::move(next.user);
    is_busy_ = true;  // the job may add other jobs
    is_busy_ = next.job();
  }
}

}  // namespace holdfast::rpc
