#!/usr/bin/env python3
"""PAGE...: writes a program that contains each C++ example of the pages in a function of its own.

The program runs the examples that are directly followed by a text block, each against a new member, and fails
unless they print that text. The other examples are only compiled."""
import re
import sys
from pathlib import Path

EXAMPLE = re.compile(r"^```cpp\n(.*?)^```\n(?:\n```text\n(.*?)^```)?", re.DOTALL | re.MULTILINE)
HEAD = """#include <holdfast/async.h>
#include <holdfast/client.h>
#include <holdfast/resolver.h>
#include <holdfast/testing.h>

#include <asio.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <iostream>
#include <sstream>
#include <thread>

using namespace holdfast::client;
void write_to_the_disk_array(std::uint64_t) {}
bool call(const std::string&, std::uint16_t) { return true; }

bool prints(void (*example)(Client&), const std::string& expected) {
  const testing::Server server = testing::Server::start().value();
  Client client(server.options());
  std::ostringstream printed;
  auto* const original = std::cout.rdbuf(printed.rdbuf());
  example(client);
  std::cout.rdbuf(original);
  if (printed.str() != expected) std::cerr << "expected:\\n" << expected << "printed:\\n" << printed.str();
  return printed.str() == expected;
}
"""


def main() -> None:
    print(HEAD)
    checks = []
    for page in map(Path, sys.argv[1:]):
        examples = EXAMPLE.findall(page.read_text())
        assert examples, f"{page} has no example"
        for number, (code, output) in enumerate(examples, 1):
            name = f"{page.stem.lower()}_{number}"
            print(f"[[maybe_unused]] auto {name} = []([[maybe_unused]] Client& client) {{ {{\n{code}}}}};\n")
            if output:
                checks.append(f'  if (!prints({name}, R"({output})")) return 1;\n')
    assert checks, "no example has an expected output"
    print(f"int main() {{\n{''.join(checks)}}}")


if __name__ == "__main__":
    main()
