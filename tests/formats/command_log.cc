// Records and replays a log of random commands. Each line has a command and the state's digest after it.
#include <cstdint>
#include <iostream>
#include <string>
#include <string_view>

#include "state/machine.h"
#include "tests/state/hex.h"
#include "tests/state/random_commands.h"

namespace holdfast::state {
namespace {

constexpr int kCommands = 5000;

void apply_and_print(Machine& machine, const Blob& command) {
  machine.apply(machine.applied().next(), command);
  std::cout << hex(command.view()) << ' ' << machine.digest() << '\n';
}

void record() {
  Machine machine;
  RandomCommands commands(kSupportedLevel, false);
  apply_and_print(machine, encode(Command{{}, {}, RaiseFeatureLevel{kSupportedLevel}}).value());
  for (int count = 1; count < kCommands; ++count)
    apply_and_print(machine, encode(commands.next(machine)).value());
}

void replay() {
  Machine machine;
  std::string command;
  std::uint64_t recorded_digest = 0;
  while (std::cin >> command >> recorded_digest) apply_and_print(machine, bytes_of_hex(command));
}

}  // namespace
}  // namespace holdfast::state

int main(int count, char** arguments) {
  const std::string_view mode = count == 2 ? arguments[1] : "";
  if (mode == "record") {
    holdfast::state::record();
  } else if (mode == "replay") {
    holdfast::state::replay();
  } else {
    std::cerr << "usage: command_log record >LOG, or command_log replay <LOG\n";
    return 2;
  }
}
