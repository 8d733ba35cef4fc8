#!/usr/bin/env python3
"""PAGE: writes a program with each C++ example of the page in a function of its own, to see that it compiles."""
import re
import sys
from pathlib import Path

HEAD = """#include <holdfast/client.h>
#include <holdfast/resolver.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <iostream>

using namespace holdfast::client;
void write_to_the_disk_array(std::uint64_t token);
bool call(const std::string& address, std::uint16_t port);
"""


def main() -> None:
    examples = re.findall(r"^```cpp\n(.*?)^```", Path(sys.argv[1]).read_text(), re.DOTALL | re.MULTILINE)
    assert examples, f"{sys.argv[1]} has no example"
    print(HEAD)
    for number, example in enumerate(examples, 1):
        print(f"[[maybe_unused]] auto example_{number} = [](Client& client) {{ (void)client; {{\n{example}}}}};\n")


if __name__ == "__main__":
    main()
