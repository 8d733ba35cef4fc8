#pragma once

#include <string>
#include <vector>

#include "tests/chaos/process.h"
#include "tests/temporary_directory.h"

namespace holdfast::test {

/// A holdfastd of its own, ended with the test whatever happens.
class Process {
 public:
  /// `arguments` without the program; its stderr and stdout are gathered.
  explicit Process(std::vector<std::string> arguments);

  /// Reads output until it contains `text`. Returns: false if it ended, or ten seconds passed, before.
  bool wait_for(const std::string& text);
  void signal(int number) { process_.send(number); }
  /// Waits for its end, at most ten seconds. Returns: its exit status, or 128 and the number of the signal
  /// that ended it; -1 if it did not end.
  int wait();
  const std::string& output() const { return output_; }

 private:
  void read_output();

  TemporaryDirectory directory_;
  chaos::Process process_;
  std::string output_;
};

}  // namespace holdfast::test
