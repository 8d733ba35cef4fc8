"""Values go in and come out as they are, from words, files and pipes; long ranges come page by page."""
import pathlib
import re
import unittest

from cluster import eventually, has_sanitizer
from single_node import SingleNode


class Values(SingleNode):
    def file(self, content):
        path = self.cluster.dir / "value"
        path.write_bytes(content)
        return path

    def text(self, *words):
        done = self.run_cli(*words, text=True)
        self.assertEqual(done.status, 0, done)
        return done.out

    def test_a_file_or_a_pipe_is_stored_byte_by_byte_up_to_the_limit(self):
        for content in (b"", b"\xef\xbb\xbfa\r\n\n", (bytes(range(256)) * 6144)[1:]):
            self.ok("put", "f", "--file", self.file(content))
            with self.file(content).open() as source:
                self.ok("put", "p", "--file", "-", stdin=source)
            self.assertEqual([self.text("get", key, "--raw") for key in "fp"], [content] * 2)
        self.assert_refused(self.run_cli("put", "f", "--file", self.file(bytes(1536 * 1024))), 1, "1572864", "--max-request-bytes")
        self.assert_refused(self.run_cli("put", "f", "--file", "/dev/zero"), 2, "/dev/zero", "12 MiB")
        self.assert_refused(self.run_cli("put", "f", "--file", "/nowhere"), 2, "/nowhere", "No such file")

    def test_a_listing_prints_empty_and_binary_values_completely(self):
        self.ok("put", "listed/a", "")
        self.ok("put", "listed/b", "--file", self.file(b"\xff" * 100))
        self.assertEqual(self.text("get", "listed/", "--prefix"), b'listed/a = \nlisted/b = "' + b"\\xff" * 100 + b'"\n')

    def test_a_dash_is_a_value_and_pointed_out_where_something_is_piped_in(self):
        with self.file(b"meant").open() as source:
            self.assert_refused(self.run_cli("put", "dash", "-", stdin=source), 0, "--file -")
        self.assertEqual(self.text("get", "dash"), b"-\n")
        with open("/dev/null", "rb") as nothing:
            self.assertEqual(self.run_cli("put", "dash", "-", stdin=nothing).err, b"")

    def test_a_value_that_looks_like_something_else_is_stored_or_refused(self):
        for value in ("-hunter2", "-5", "-other", "-----BEGIN", "[a,b]", "[]", "{}", "++", "", "help", "status", "%%"):
            self.ok("put", "odd", value)
            self.assertEqual(self.text("get", "odd", "--raw").decode(), value)
        for value in ("-h", "--help", "--verbose"):
            self.assert_refused(self.run_cli("put", "odd", value), 2, value, " -- ")
            self.ok("put", "odd", "--", value)
            self.assertEqual(self.text("get", "odd", "--raw").decode(), value)

    def test_several_keys_are_set_at_once_or_not_at_all(self):
        revision = self.ok("put", "pair/a", "-x y", "pair/b", "")["revision"]
        self.assertEqual(self.run_cli("put", "pair/a", "2", "", "no key").status, 1)
        self.assertEqual([(one["value"], one["mod_revision"]) for one in self.ok("get", "pair/", "--prefix")["entries"]], [("-x y", revision), ("", revision)])
        self.ok("rm", "pair/a")
        self.assertEqual(self.text("ls", "pair/"), b"pair/b\n")

    def test_no_entry_can_pass_for_another(self):
        entries = (("t", "1\nt2 = 2"), ("t", '"1\\nt2 = 2"'), ("t", "a = b"), ("t = a", "b"), ("t =", "b"), ("t", "= b"))
        lines = []
        for key, value in entries:
            self.ok("put", key, value)
            lines += self.text("get", "t", "--prefix").splitlines()
            self.ok("del", key)
        self.assertEqual((len(lines), len(set(lines))), (len(entries), len(entries)), lines)

    def test_endpoints_and_durations_are_taken_as_people_write_them(self):
        endpoint = self.cluster.endpoints
        self.ok("status", endpoints=f" HTTP://{endpoint}/, {endpoint}\r\n")
        self.ok("status", "--endpoint", f"http://{endpoint}", endpoints="127.0.0.1:1")
        self.assertEqual([self.ok("lease", "grant", ttl)["ttl_ms"] for ttl in ("90", "1m30s", "1d", "1m5ms")], [90_000, 90_000, 86_400_000, 60_005])


class LongRange(SingleNode):
    KEYS = [f"long/{number:03}" for number in range(120)]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        path = cls.cluster.dir / "value"
        path.write_text("x" * 400_000)
        for key in cls.KEYS:
            cls.cluster.ok("put", key, "--file", path)

    def test_it_takes_little_memory_and_any_time_and_shows_one_revision(self):
        reader = self.spawn("get", "long/", "--prefix", options=("--timeout", "3s"))
        keys = [reader.line()[:8] for _ in range(100)]
        self.ok("put", "long/999", "late", "--lease", self.ok("lease", "grant", "3500ms")["lease"])
        keys += [reader.line()[:8] for _ in range(5)]
        eventually(lambda: self.run_cli("get", "long/999").status == 1, "more than the timeout has passed")
        self.ok("put", "long/999", "later")
        self.addCleanup(self.ok, "del", "long/999")
        if not has_sanitizer():
            self.assertLess(int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{reader.pid}/status").read_text())[1]), 36_000)
        keys += [line[:8].decode() for line in (reader.rest + reader.process.stdout.read()).splitlines()]
        self.assertEqual((keys, reader.end()), (self.KEYS, 0))

    def test_its_pages_are_one_json_object_from_any_key_in_any_order(self):
        for words, keys, count in ((("--from", "long/110"), self.KEYS[110:], 10), (("--from", "a", "--limit", 7), self.KEYS[:7], 120),
                                   (("--from", "long/009", "--descending"), self.KEYS[9::-1], 10), (("--from", "z"), [], 0),
                                   (("--sort", "create", "--descending", "--limit", 7), self.KEYS[:-8:-1], 120)):
            found = self.ok("get", "long/", "--prefix", *words)
            self.assertEqual(([one["key"] for one in found["entries"]], found["count"], found["more"]), (keys, count, count > len(keys)), words)
        self.assertEqual(self.run_cli("get", "long/", "--prefix", "--limit", 7, text=True).out.splitlines()[7:], [b"(7 of 120 keys)"])


if __name__ == "__main__":
    unittest.main()
