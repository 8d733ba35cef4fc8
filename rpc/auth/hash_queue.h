#pragma once

#include <list>
#include <string>

#include "base/callback.h"

namespace holdfast::rpc {

/// Runs password hash computations one at a time, round-robin between client hosts and between users. The
/// caller limits the number of jobs. Thread: the loop's.
class HashQueue {
 public:
  /// Returns true if the job started a computation. In that case the job must call done() later.
  using Job = Callback<bool()>;

  void add(std::string host, std::string user, Job job);
  void done();

 private:
  struct Entry {
    std::string host;
    std::string user;
    Job job;
  };

  void run_next();

  std::list<Entry> waiting_;
  bool is_busy_ = false;
  std::string running_host_;
  std::string running_user_;
};

}  // namespace holdfast::rpc
