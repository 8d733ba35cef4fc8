"""rollback and import leave the keys of sessions, leases and Consul's locks alone."""
import contextlib
import json
import select
import socket
import threading
import unittest
import urllib.parse
import urllib.request

from single_node import SingleNode

LOCK_FLAGS = 0x2ddccbc058a50c18
SEMAPHORE_FLAGS = 0xe0f69a2baa414de0


@contextlib.contextmanager
def relay(endpoint, marker, action):
    """Yields an endpoint for one connection. Calls `action` before it forwards the first request that contains `marker`."""
    def forward():
        host, port = endpoint.rsplit(":", 1)
        sent = b""
        with listener.accept()[0] as client, socket.create_connection((host, int(port))) as member, contextlib.suppress(ConnectionError):
            while data := (source := select.select([client, member], [], [])[0][0]).recv(65536):
                if source is client and marker not in sent:
                    sent += data
                    if marker in sent:
                        action()
                (member if source is client else client).sendall(data)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=forward, daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"


class HeldKeys(SingleNode):
    def setUp(self):
        name = self.id().rsplit(".", 1)[1]
        self.prefix = name + "/"
        self.path = self.cluster.dir / name

    def consul(self, method, path, body=None):
        request = urllib.request.Request(f"http://{self.cluster.endpoints}/v1/{path}", body and body.encode(), method=method)
        with urllib.request.urlopen(request, timeout=30) as response:
            return json.load(response)

    def session(self):
        return self.consul("PUT", "session/create", json.dumps({"TTL": "10m", "Behavior": "delete", "LockDelay": "0s"}))["ID"]

    def lease(self):
        return self.ok("lease", "grant", "10m")["lease"]

    def write(self, key, value, **query):
        self.assertIs(self.consul("PUT", f"kv/{self.prefix}{key}?{urllib.parse.urlencode(query)}", value), True)

    def put(self, key, value, *words):
        return self.ok("put", self.prefix + key, value, *words)["revision"]

    def entry(self, key):
        return self.consul("GET", f"kv/{self.prefix}{key}")[0]

    def values(self):
        return {entry["key"].removeprefix(self.prefix): entry["value"] for entry in self.ok("get", self.prefix, "--prefix")["entries"]}

    def write_file(self, *entries):
        self.path.write_text(json.dumps({"prefix": self.prefix, "entries": entries}), encoding="utf-8")

    def assert_skips(self, words, reasons):
        """Runs the command as a dry run, and then for real."""
        for extra in (("--dry-run",), ()):
            done = self.run_cli(*words, *extra)
            self.assertEqual(done.status, 0, done)
            self.assertEqual(done.json["skipped"], [{"key": self.prefix + key, "reason": reasons[key]} for key in sorted(reasons)])
            for text in (*(f"skipped {self.prefix}{key}," for key in reasons), "--include-held"):
                self.assertIn(text, done.err.decode())

    def test_a_rollback_skips_keys_that_are_held_now_or_were_held_at_the_target(self):
        old, new, lease = self.session(), self.session(), self.lease()
        self.write("leader", "db-1", acquire=old)
        self.write("dead", "db-1", acquire=old)
        self.write("same", "1", acquire=new)
        self.put("detached", "1", "--lease", lease)
        then = self.put("workers", "4")
        self.consul("PUT", f"session/destroy/{old}")
        self.write("leader", "db-2", acquire=new)
        self.write("backup", "db-2", acquire=new)
        self.write("free", "1", flags=LOCK_FLAGS)
        self.write("semaphore", "1", flags=SEMAPHORE_FLAGS)
        self.put("leased", "1", "--lease", lease)
        self.put("detached", "2")
        self.put("workers", "400")
        before = self.values()
        words = ("rollback", self.prefix, "--prefix", "--to", then)
        self.assert_skips(words, {"leader": "session", "dead": "session", "backup": "session", "free": "lock_flags",
                                  "semaphore": "lock_flags", "leased": "lease", "detached": "lease"})
        self.assertEqual(self.values(), before | {"workers": "4"})
        self.assertEqual(self.entry("backup")["Session"], new)

        self.assertEqual(self.ok(*words, "--include-held")["skipped"], [])
        self.assertEqual(self.values(), {"leader": "db-1", "dead": "db-1", "same": "1", "detached": "1", "workers": "4"})
        self.assertEqual([self.entry(key).get("Session") for key in ("leader", "dead")], [new, None])

    def test_a_rollback_of_one_held_key_fails(self):
        then = self.put("leader", "none")
        self.write("leader", "db-1", acquire=self.session())
        words = ("rollback", self.prefix + "leader", "--to", then)
        for extra in (("--dry-run",), ()):
            self.assert_refused(self.run_cli(*words, *extra), 1, self.prefix + "leader", "Consul session", "--include-held")
        self.assertEqual(self.values(), {"leader": "db-1"})
        self.ok(*words, "--include-held")
        self.assertEqual(self.values(), {"leader": "none"})

    def test_a_key_that_becomes_held_after_the_plan_is_not_deleted(self):
        session, lease = self.session(), self.lease()
        self.write_file({"key": "workers", "value": "4"})
        holds = {"session": lambda: self.write("job", "1", acquire=session), "lease": lambda: self.put("job", "1", "--lease", lease)}
        then = self.put("workers", "4")
        for words in (("rollback", self.prefix, "--prefix", "--to", then), ("import", self.path, "--delete")):
            for reason, hold in holds.items():
                with self.subTest(command=words[0], reason=reason):
                    self.put("job", "1")
                    # The reads name only the prefix, so the first request with the key is the transaction.
                    with relay(self.cluster.endpoints, f"{self.prefix}job".encode(), hold) as endpoint:
                        done = self.run_cli(*words, endpoints=endpoint, options=("--no-discovery", "--timeout", "30s"))
                    self.assert_refused(done, 1, f"{self.prefix}job was changed", "run it again")
                    self.assert_skips(words, {"job": reason})
                    self.assertEqual(self.ok("del", self.prefix + "job")["deleted"], 1)

    def test_an_import_in_any_format_updates_a_leased_key_and_skips_other_held_keys(self):
        session, lease = self.session(), self.lease()
        self.write("LEADER", "db-2", acquire=session)
        self.write("FREE", "1", flags=LOCK_FLAGS)
        self.write("BACKUP", "1", acquire=session)
        self.put("ALIVE", "1", "--lease", lease)
        values = {"LEADER": "db-1", "FREE": "2", "LEASED": "2"}
        self.write_file(*({"key": key, "value": value} for key, value in values.items()))
        variables, folder = self.path.with_suffix(".env"), self.path.with_suffix(".d")
        variables.write_text("".join(f"{key}={value}\n" for key, value in values.items()), encoding="utf-8")
        folder.mkdir()
        for key, value in values.items():
            (folder / key).write_text(value + "\n", encoding="utf-8")
        for name, path in (("json", self.path), ("dotenv", variables), ("env-file", variables), ("dir", folder)):
            with self.subTest(format=name):
                self.put("LEASED", "1", "--lease", lease)
                self.put("PLAIN", "1")
                self.assert_skips(("import", path, "--format", name, "--prefix", self.prefix, "--delete"),
                                  {"LEADER": "session", "FREE": "lock_flags", "BACKUP": "session", "ALIVE": "lease"})
                self.assertEqual(self.values(), {"LEADER": "db-2", "FREE": "1", "BACKUP": "1", "ALIVE": "1", "LEASED": "2"})
                self.assertEqual(self.ok("get", self.prefix + "LEASED")["entries"][0]["lease"], lease)
        self.ok("import", self.path, "--delete", "--include-held")
        self.assertEqual(self.values(), values)

    def test_an_import_does_not_restore_the_keys_of_a_dead_owner(self):
        session, lease = self.session(), self.lease()
        self.write("leader", "db-1", acquire=session)
        self.write("lock", "1", flags=LOCK_FLAGS)
        self.put("alive", "1", "--lease", lease)
        self.put("workers", "4")
        self.ok("export", self.prefix, "--output", self.path)
        self.consul("PUT", f"session/destroy/{session}")
        self.ok("lease", "revoke", lease)
        self.ok("del", self.prefix, "--prefix")
        self.assert_skips(("import", self.path), {"leader": "session", "lock": "lock_flags", "alive": "lease"})
        self.assertEqual(self.values(), {"workers": "4"})
        self.ok("import", self.path, "--include-held")
        self.assertEqual(self.entry("lock")["Flags"], LOCK_FLAGS)

    def test_an_export_keeps_flags_and_a_file_without_flags_does_not_change_them(self):
        flags = 2**64 - 1
        self.write("flagged", "1", flags=flags)
        self.put("plain", "1")
        self.ok("export", self.prefix, "--output", self.path)
        text = self.path.read_text(encoding="utf-8")
        self.assertEqual(json.loads(text)["entries"],
                         [{"key": "flagged", "value": "1", "flags": str(flags)}, {"key": "plain", "value": "1"}])
        done = self.run_cli("export", self.prefix, "--format", "dotenv")
        self.assert_refused(done, 0, "warning", self.prefix + "flagged", "--format json")
        self.ok("del", self.prefix, "--prefix")
        self.path.write_text(text, encoding="utf-8-sig", newline="\r\n")
        self.ok("import", self.path)
        self.assertEqual(self.entry("flagged")["Flags"], flags)
        for entry, expected in (({}, flags), ({"flags": 0}, 0)):
            self.write_file({"key": "flagged", "value": "2"} | entry)
            self.ok("import", self.path)
            self.assertEqual((self.values()["flagged"], self.entry("flagged")["Flags"]), ("2", expected))


if __name__ == "__main__":
    unittest.main()
