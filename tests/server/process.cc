#include "tests/server/process.h"

#include <fstream>
#include <iterator>

#include "tests/catch.h"

namespace holdfast::test {

namespace {
constexpr int kTurns = 6000;
constexpr milliseconds kTurn{5};
}  // namespace

Process::Process(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), HOLDFASTD);
  REQUIRE(process_.start(arguments, directory_.file("output")));
}

void Process::read_output() {
  std::ifstream file(directory_.file("output"));
  file.seekg(std::ssize(output_));
  output_.append(std::istreambuf_iterator<char>(file), {});
}

bool Process::wait_for(const std::string& text) {
  bool has_exited = false;
  for (int turn = 0; output_.find(text) == std::string::npos; ++turn) {
    if (has_exited || turn == kTurns) return false;
    has_exited = process_.wait_end(kTurn);
    read_output();
  }
  return true;
}

int Process::wait() {
  const bool has_exited = process_.wait_end(kTurns * kTurn);
  read_output();
  return has_exited ? process_.status() : -1;
}

}  // namespace holdfast::test
