"""A type or a cause of events that was added in only one place must not compile."""
import os
import pathlib
import subprocess
import unittest

HEADER = (pathlib.Path(__file__).resolve().parents[2] / "base/event_types.h").read_text()


def compile_errors(source):
    """Without warning options, as in a build that does not treat warnings as errors."""
    done = subprocess.run([os.environ.get("HOLDFAST_CXX", "c++"), "-std=c++2b", "-fsyntax-only", "-x", "c++", "-"],
                          input=source, capture_output=True, text=True, timeout=120)
    return done.stderr if done.returncode else ""


def with_value(enum):
    start = f"enum class {enum} : std::uint8_t {{"
    return HEADER.replace(start, start + "kAdded = 200,")


class EventTypes(unittest.TestCase):
    def test_a_value_without_a_case_does_not_compile(self):
        for enum in ("Type", "Cause"):
            with self.subTest(enum):
                self.assertIn("kAdded", compile_errors(with_value(enum)))

    def test_a_new_case_raises_the_number_that_checkpoints_accept_and_the_schema_must_match(self):
        for enum, result in (("Type", '{"added", Group::kLocks}'), ("Cause", '"added"')):
            with self.subTest(enum):
                switch = f"switch ({enum.lower()}) {{"
                source = with_value(enum).replace(switch, f"{switch} case {enum}::kAdded: return {result};")
                check = f"using namespace holdfast::timeline; static_assert(kHighest<{enum}> == 200);"
                self.assertEqual(compile_errors(source + check), "")
