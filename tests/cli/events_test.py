"""`holdfast events`, the filters of `history`, and `locks --consul`, with events that real commands cause."""
import base64
import contextlib
import http.client
import json
import re
import shutil
import signal
import time
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from background import in_background, load_tests  # noqa: F401
from changing import Changing
from cluster import PATIENCE, Cluster, eventually
from single_node import SingleNode
from with_users import WithUsers, bearer, request


def events(cluster, *words, **how):
    return cluster.ok("events", "--limit", 0, *words, **how)["events"]


def await_event(cluster, wanted_type, *words):
    """Returns the events that `words` select, once one of them has this type."""
    def found():
        listed = events(cluster, *words)
        return listed if any(event["type"] == wanted_type for event in listed) else None
    return eventually(found, f"an event {wanted_type} for {words}")


def fields(listed, *names):
    return [tuple(event[name] for name in names) for event in listed]


def put_many(cluster, keys):
    """Writes the keys at one revision, and returns the revision."""
    return cluster.ok("put", *(word for key in keys for word in (key, "v")))["revision"]


class Timeline(SingleNode):
    def events(self, *words):
        return events(self.cluster, *words)

    def text(self, *words):
        done = self.run_cli(*words, text=True, must_succeed=True)
        self.assertEqual(done.status, 0, done)
        return done.out.decode().splitlines(), done.err.decode()

    def http(self, method, path, body=None):
        request = urllib.request.Request(f"http://{self.cluster.endpoints}{path}", body and body.encode(), method=method)
        with urllib.request.urlopen(request, timeout=PATIENCE) as response:
            return response.read().decode()

    def counter(self, name):
        return sum(map(float, re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", self.http("GET", "/metrics"))))

    def hold(self, *words):
        """Starts a command that registers or acquires, and returns it with its first line of output."""
        running = self.spawn(*words)
        return running, running.json()

    def test_the_life_of_an_instance(self):
        self.ok("register", "life", "--id", "a", "--address", "10.0.0.1:80", "--no-lease")
        self.ok("mark", "life", "a", "warning", "--note", "slow")
        self.ok("mark", "life", "a", "critical", "--note", "down")
        self.ok("mark", "life", "a", "passing")
        self.ok("maintenance", "life", "a", "on", "--reason", "new disk")
        self.ok("maintenance", "life", "a", "off")
        self.ok("deregister", "life", "a")
        listed = self.events("--service", "life")
        self.assertEqual(fields(listed, "type", "detail"), [
            ("instance_registered", "10.0.0.1:80"), ("instance_warning", "slow"), ("instance_critical", "down"), ("instance_passing", ""),
            ("maintenance_started", "new disk"), ("maintenance_ended", ""), ("instance_deregistered", "10.0.0.1:80")])
        self.assertEqual(set(fields(listed, "name", "id", "key", "user")), {("life", "a", "", "")})
        self.assertEqual((listed[0]["cause"], listed[4]["cause"]), ("request", "operator"))
        times = [event["time"] for event in listed]
        self.assertEqual(times, sorted(times))
        self.assertLess(abs(times[0] - time.time()), 600)

        lines, _ = self.text("events", "--service", "life")
        self.assertEqual(lines[0].split(), ["TIME", "EVENT", "SUBJECT", "CAUSE", "USER", "DETAIL"])
        self.assertRegex(lines[5], r"^[\d-]{10} [\d:]{8} (UTC|[+-]\d{4}) +maintenance_started +life \(a\) +operator +- +new disk$")

    def test_killed_programs_leave_events_log_lines_and_counters(self):
        names = ("holdfast_instances_expired_total", "holdfast_locks_lost_total")
        before = [self.counter(name) for name in names]
        instance, _ = self.hold("register", "killed", "--id", "a", "--address", "10.0.0.1:80", "--ttl", "2s")
        holder, _ = self.hold("lock", "killed", "--owner", "job-1", "--ttl", "2s")
        instance.send(signal.SIGKILL)
        holder.send(signal.SIGKILL)
        listed = await_event(self.cluster, "instance_expired", "--service", "killed")
        self.assertEqual(fields(listed, "type", "cause", "id"),
                         [("instance_registered", "request", "a"), ("instance_expired", "lease_expired", "a")])
        listed = await_event(self.cluster, "lock_lost", "--lock", "killed")
        self.assertEqual(fields(listed, "type", "cause", "name", "id"), [("lock_lost", "lease_expired", "killed", "job-1")])
        self.cluster.await_log("n1", "event=instances_expired")
        self.cluster.await_log("n1", "event=locks_lost")
        eventually(lambda: all(self.counter(name) > count for name, count in zip(names, before)), "both counters increase")

    def test_an_unlock_is_an_event_but_an_ordinary_lock_cycle_is_not(self):
        self.assertEqual(self.run_cli("lock", "stuck", "--", "true").status, 0)
        self.assertEqual(self.events("--lock", "stuck"), [])
        self.hold("lock", "stuck", "--owner", "job-2")
        self.ok("unlock", "stuck", "--now", "--by", "on-call", "--reason", "host hangs")
        event = self.events("--lock", "stuck")[0]
        self.assertEqual(fields([event], "type", "cause", "name", "id"), [("lock_unlocked", "operator", "stuck", "job-2")])
        self.assertEqual(self.events("--kind", "lock", "--prefix", "zzz/"), [])
        self.assertIn("on-call", event["detail"])
        self.assertIn("host hangs", event["detail"])

    def test_the_leaders_of_an_election(self):
        first, _ = self.hold("elect", "shop", "one", "--owner", "a")
        second = self.spawn("elect", "shop", "two", "--owner", "b")
        eventually(lambda: self.ok("locks", "shop")["locks"][0]["queue"], "the second candidate waits")
        first.send(signal.SIGTERM)
        second.json()
        self.assertEqual(fields(self.events("--lock", "shop"), "type", "id"),
                         [("leader_elected", "a"), ("leader_resigned", "a"), ("leader_elected", "b")])

    def test_a_consul_lock_is_listed_until_its_session_ends(self):
        session = json.loads(self.http("PUT", "/v1/session/create", json.dumps({"Name": "cron", "TTL": "10m"})))["ID"]
        for key in ("consul/b", "consul/a"):
            self.assertIs(json.loads(self.http("PUT", f"/v1/kv/{key}?acquire={session}", "v")), True)
        held = self.ok("locks", "--consul")["keys"]
        self.assertEqual(fields(held, "key", "session_name", "lock_index"), [("consul/a", "cron", 1), ("consul/b", "cron", 1)])
        self.assert_keys(held[0], "key", "lease", "session_name", "node", "lock_index", "changed")
        self.ok("lease", "show", held[0]["lease"])
        lines, _ = self.text("locks", "--consul", "consul/b")
        self.assertEqual([line.split()[:2] for line in lines], [["KEY", "SESSION"], ["consul/b", "cron"]])

        self.http("PUT", f"/v1/session/destroy/{session}")
        self.assertEqual(self.ok("locks", "--consul"), {"keys": []})
        self.assertEqual(fields(self.events("--lock", "consul/a"), "type", "cause", "key", "id"),
                         [("key_lock_lost", "lease_revoked", "consul/a", "cron")])
        lost = [event["key"] for event in self.events("--prefix", "consul/") if event["type"] == "key_lock_lost"]
        self.assertEqual(sorted(lost), ["consul/a", "consul/b"])
        self.assertEqual(fields(self.events("--kind", "lock", "--prefix", "consul/b"), "key"), [("consul/b",)])

    def test_puts_and_deletes_and_the_filters(self):
        put = self.ok("put", "mixed/a", "1")["revision"]
        self.ok("register", "mixed", "--id", "a", "--address", "10.0.0.1:80", "--no-lease")
        deleted = self.ok("del", "mixed/a")["revision"]
        self.ok("put", "unrelated", "1")
        self.assertEqual(fields(self.events("--prefix", "mixed/"), "type", "cause", "key", "revision"),
                         [("key_put", "request", "mixed/a", put), ("key_deleted", "request", "mixed/a", deleted)])
        self.assertEqual(fields(self.events("--prefix", "mixed/", "--service", "mixed"), "type"),
                         [("key_put",), ("instance_registered",), ("key_deleted",)])
        self.assertEqual(set(fields(self.events("--kind", "key"), "type")), {("key_put",), ("key_deleted",)})
        self.assertEqual(list(self.ok("events", "--kind", "service,lock")["complete_since"]), ["service", "lock"])
        self.assertEqual(self.ok("events", "--limit", 1, "--kind", "key")["events"][0]["key"], "unrelated")
        lines, errors = self.text("events", "--service", "absent")
        self.assertEqual(lines, [])
        self.assertIn("no events found", errors)

    def test_since_and_until_include_their_own_time(self):
        def has_three_times():
            self.ok("put", "period/a", "v")
            return len(set(fields(self.events("--prefix", "period/"), "time"))) >= 3
        eventually(has_three_times, "the puts have three different times")
        listed = self.events("--prefix", "period/")
        middle = sorted({event["time"] for event in listed})[1]
        later = [event for event in listed if event["time"] >= middle]
        self.assertEqual(self.events("--prefix", "period/", "--since", f"@{middle:.3f}"), later)
        self.assertEqual(self.events("--prefix", "period/", "--until", f"@{middle:.3f}"),
                         [event for event in listed if event["time"] <= middle])
        self.assertEqual(self.events("--prefix", "period/", "--since", f"@{int(listed[0]['time'])}"), listed)
        self.assertEqual(self.events("--prefix", "period/", "--since", "1h"), listed)
        since, until = (time.strftime("%H:%M", time.localtime(time.time() + hours * 3600)) for hours in (-18, 3))
        self.assertEqual(self.events("--prefix", "period/", "--until", until, "--since", since), listed)
        changes = self.ok("history", "period/a", "--since", f"@{middle:.3f}")["changes"]
        self.assertEqual(fields(reversed(changes), "mod_revision"), fields(later, "revision"))
        self.assert_refused(self.run_cli("history", "period/a", "--since", f"@{listed[-1]['time'] + 1:.3f}"), 1, "no matching changes")

    def test_control_characters_and_long_keys_do_not_break_the_table(self):
        self.ok("put", b"odd/\xff\x1b[2J", "v")
        self.ok("put", "odd/" + "x" * 5000, "v")
        self.ok("register", "odd", "--id", "a", "--address", "10.0.0.1:80", "--no-lease")
        self.ok("mark", "odd", "a", "critical", "--note", "first\nsecond\tline")
        words = ("--prefix", "odd/", "--service", "odd")
        listed = self.events(*words)
        self.assertEqual(base64.b64decode(listed[0]["key_base64"]), b"odd/\xff\x1b[2J")
        self.assertEqual((len(listed[1]["key"]), listed[3]["detail"]), (5004, "first\nsecond\tline"))
        lines, _ = self.text("events", *words)
        self.assertEqual(len(lines), 5)
        self.assertTrue(all(line.isprintable() and len(line) < 200 for line in lines), lines)
        self.assertIn(r'"odd/\xff\x1b[2J"', lines[1])
        self.assertIn(r'"first\nsecond\tline"', lines[4])

    def test_a_wrapped_program_starts_without_a_critical_event(self):
        wrapper = self.spawn("register", "wrapped", "--id", "a", "--address", self.cluster.endpoints, "--", "sleep", "600")
        self.addCleanup(wrapper.end)
        self.addCleanup(wrapper.send, signal.SIGTERM)
        listed = await_event(self.cluster, "instance_passing", "--service", "wrapped")
        self.assertEqual(fields(listed[:2], "type"), [("instance_registered",), ("instance_passing",)])

    def test_a_registration_with_a_check_has_no_critical_event(self):
        self.hold("register", "checked", "--id", "a", "--address", self.cluster.endpoints, "--check", "http=/health")
        self.http("PUT", "/v1/agent/service/register", json.dumps({"Name": "agent", "Port": 80, "Check": {"TTL": "10m"}}))
        self.http("PUT", "/v1/agent/check/pass/service:agent")
        for service in ("checked", "agent"):
            listed = await_event(self.cluster, "instance_passing", "--service", service)
            self.assertEqual(fields(listed, "type"), [("instance_registered",), ("instance_passing",)])
            self.assertIn("(not ready yet)", listed[0]["detail"])

    def test_a_watch_prints_the_titles_once(self):
        self.ok("put", "table/a", "v")
        watch = self.spawn("events", "--prefix", "table/", "--watch", options=())
        self.assertRegex(watch.line(), "^TIME ")
        self.assertRegex(watch.line(), "key_put +table/a ")
        self.ok("del", "table/a")
        self.assertRegex(watch.line(), "key_deleted +table/a ")
        watch.process.stdout.close()
        self.assertEqual(watch.end(), 0)

    def test_bad_input_is_a_usage_error(self):
        for words, says in ((["--since", "soon"], "not a valid time"), (["--since", "1h", "--until", "2h"], "later than --until"),
                            (["--watch", "--until", "1h"], "--until"), (["--watch", "--serializable"], "--serializable"),
                            (["--kind", "keys"], "one of service"), (["--kind", "key", "--service", "web"], "--kind must include"),
                            (["--service", ""], "must not be empty"), (["--limit", "-1"], "--limit")):
            self.assert_refused(self.run_cli("events", *words), 2, says)
        self.assert_refused(self.run_cli("events", "--key", "app/a"), 1, "use --prefix app/a")
        self.assert_refused(self.run_cli("history", "k", "--by", ""), 2, "must not be empty")
        self.assert_refused(self.run_cli("locks", "--consul", "--watch"), 2, "--consul")


class LongLists(SingleNode):
    server_options = ("--max-txn-ops", "1500")

    def test_pages_can_end_inside_a_revision(self):
        # A page has at most 1,000 key events.
        batches = [[f"many/{batch}/{number:04}/".ljust(300, "x") for number in range(1500)] for batch in range(3)]
        revisions = [put_many(self.cluster, keys) for keys in batches]
        listed = events(self.cluster, "--prefix", "many/")
        self.assertEqual([event["revision"] for event in listed], [revision for revision in revisions for _ in range(1500)])
        self.assertEqual(sorted(event["key"] for event in listed), [key for keys in batches for key in keys])
        for limit, more in ((1, True), (1501, True), (4499, True), (4500, False)):
            found = self.ok("events", "--prefix", "many/", "--limit", limit)
            self.assertEqual((found["events"], found["more"]), (listed[-limit:], more))
        done = self.run_cli("events", "--prefix", "many/", text=True)
        self.assertEqual(len(done.out.splitlines()), 51)
        self.assertIn(b"the limit is 50", done.err)
        self.assertEqual(len(self.ok("history", "many/", "--prefix", "--since", "1h")["changes"]), 4500)

    def test_a_busy_writer_does_not_hide_a_lost_lock(self):
        holder = self.spawn("lock", "nightly")
        holder.line()
        self.ok("lease", "revoke", self.ok("locks", "nightly")["locks"][0]["holders"][0]["lease"])
        for _ in range(8):
            put_many(self.cluster, [f"flood/{number}" for number in range(1500)])
        for value in "123":
            self.ok("put", "counter", value)
        self.ok("put", "setting", "1")
        for words in ((), ("--since", "1h")):
            rows = r"lock_lost +nightly .*\n.* flood/\* .*  12000 changes of 1500 keys since .*\n"
            rows += r".* counter .*  3 changes since .*\n.* setting .* -\n$"
            self.assertRegex(self.run_cli("events", *words, text=True).out.decode(), rows)
        self.assertEqual(len(self.run_cli("events", "--limit", 30, text=True).out.splitlines()), 31)
        self.assertEqual(len(self.run_cli("events", "--prefix", "flood/", text=True).out.splitlines()), 51)
        self.assertEqual(len(self.ok("events")["events"]), 50)

    def test_a_period_before_the_compaction_is_reported_as_incomplete(self):
        for value in "123":
            self.ok("put", "compacted", value)
        self.ok("compact")
        words = ("events", "--prefix", "compacted", "--since", "1h")
        self.assertLess(abs(self.ok(*words)["complete_since"]["key"] - time.time()), 600)
        for selection in (words, words[:3], ("events", "--kind", "key")):
            self.assertRegex(self.run_cli(*selection, text=True).err, rb"key events are complete only since \d{4}-.* was compacted")

    def test_writes_after_a_compaction_do_not_move_the_start_of_the_complete_period(self):
        revisions = [self.ok("put", "steady", value)["revision"] for value in "123"]
        with request(self.cluster.endpoints, "/v3/kv/compaction", {"revision": revisions[-1]}) as response:
            self.assertEqual(response.status, 200)
        watch = self.spawn("events", "--prefix", "steady", "--watch")
        oldest = watch.json()
        for value in "456":
            self.assertEqual(self.ok("put", "steady", value)["revision"], watch.json()["revision"])
        self.assertLessEqual(self.ok("events", "--prefix", "steady")["complete_since"]["key"], oldest["time"])
        self.assertEqual(watch.errors(), "")

    def test_without_native_locks_the_text_mentions_the_others(self):
        done = self.run_cli("locks", text=True)
        self.assertEqual((done.status, done.out), (0, b""))
        self.assertRegex(done.err, b"--consul.*etcd's mutexes are leased keys")
        done = self.run_cli("locks")
        self.assertEqual((done.json, done.err), ({"locks": []}, b""))

    def test_an_empty_list_explains_how_it_could_miss_an_outage(self):
        for options, advice in (((), b"no events found\n"), (("--serializable",), b"also run holdfast status"),
                                (("--until", "1s"), b"try a later --until")):
            self.assertIn(advice, self.run_cli("events", "--service", "unused", *options, text=True, must_succeed=True).err)


class Folding(SingleNode):
    server_options = ("--max-txn-ops", "1500")

    def rows(self, *words):
        """Returns the event, the subject and the detail of each row, without the time of the first change."""
        lines = self.run_cli("events", *words, text=True, must_succeed=True).out.decode().splitlines()[1:]
        return [(cells[1], cells[2], cells[5].split(" since ")[0]) for cells in (re.split("  +", line) for line in lines)]

    def overwrite(self, key, count):
        def write(share):
            with contextlib.closing(http.client.HTTPConnection(self.cluster.endpoints, timeout=PATIENCE)) as connection:
                for _ in range(share):
                    connection.request("POST", "/v3/kv/put", json.dumps({"key": base64.b64encode(key.encode()).decode()}))
                    with connection.getresponse() as response:
                        self.assertEqual(response.status, 200, response.read())
        with ThreadPoolExecutor(50) as pool:
            list(pool.map(write, [count // 50] * 50))

    def test_a_busy_key_hides_no_changed_setting(self):
        self.ok("put", "shop/pool-size", "5")
        self.overwrite("shop/status", 12_000)
        for words in ((), ("--since", "1h")):
            self.assertEqual(self.rows("--prefix", "shop/", *words),
                             [("key_put", "shop/pool-size", "-"), ("key_put", "shop/status", "12000 changes")])
        self.assertEqual(fields(self.ok("events", "--prefix", "shop/")["events"], "key"), [("shop/status",)] * 50)

    def test_a_count_covers_only_the_period(self):
        self.overwrite("period", 400)
        times = [event["time"] for event in events(self.cluster, "--prefix", "period")]
        since, until = times[100], times[300]
        self.assertEqual(self.rows("--prefix", "period", "--since", f"@{since:.3f}", "--until", f"@{until:.3f}"),
                         [("key_put", "period", f"{sum(since <= at <= until for at in times)} changes")])

    def test_a_deleted_folder_has_its_exact_number_of_keys(self):
        for count in (900, 4500):
            for start in range(0, count, 900):
                put_many(self.cluster, [f"flags{count}/{number}" for number in range(start, start + 900)])
            self.ok("del", f"flags{count}/", "--prefix")
            self.assertEqual(self.rows("--prefix", f"flags{count}"),
                             [(event, f"flags{count}/*", f"{count} changes of {count} keys") for event in ("key_put", "key_deleted")])

    def test_a_count_that_a_page_cuts_is_a_lower_bound(self):
        for _ in range(5):
            put_many(self.cluster, [f"fleet/{number}" for number in range(500)])
        self.assertEqual([detail for _, _, detail in self.rows("--prefix", "fleet")],
                         ["500 changes of 500 keys", "at least 2000 changes of 500 keys"])


class Users(unittest.TestCase):
    def test_events_name_their_user_and_need_read_permission(self):
        with WithUsers(members=1) as cluster:
            cluster.add_user("ana", "read,write keys:shop/ services:shop locks:shop")
            cluster.enable()
            ana = cluster.issue("ana")
            first = cluster.ok_as(ana, "put", "shop/a", "1")["revision"]
            cluster.ok_as(ana, "register", "shop", "--id", "a", "--address", "10.0.0.1:80", "--no-lease")
            cluster.ok("maintenance", "shop", "a", "on")
            cluster.ok("put", "shop/a", "2")
            last = cluster.ok_as(ana, "del", "shop/a")["revision"]
            cluster.ok("put", "bank/a", "1")
            cluster.ok("register", "bank", "--id", "a", "--address", "10.0.0.2:80", "--no-lease")
            cluster.spawn("elect", "bank", "leader").json()
            cluster.add_name("n2")
            cluster.ok("member", "add", "n2", cluster.peer("n2"), "--learner")

            self.assertEqual(fields(events(cluster, "--by", "ana"), "type", "user"),
                             [("key_put", "ana"), ("instance_registered", "ana"), ("key_deleted", "ana")])
            self.assertEqual(fields(cluster.ok_as(ana, "events")["events"][-5:], "type", "user"), [
                ("key_put", "ana"), ("instance_registered", "ana"), ("maintenance_started", "root"), ("key_put", "root"),
                ("key_deleted", "ana")])
            self.assertLessEqual({event["name"] for event in cluster.ok_as(ana, "events")["events"][:-5]}, {"ana", ""})
            self.assertLessEqual({("key_put", "", "bank/a"), ("instance_registered", "bank", ""), ("leader_elected", "bank", ""),
                                  ("member_added", "n2", "")}, set(fields(events(cluster), "type", "name", "key")))
            self.assertIn("login", cluster.refusal(None, "events"))

            # More than a page of another user's changes comes before the matches.
            large = cluster.file("large", "x" * 600_000)
            for number in range(3):
                cluster.ok("put", f"shop/large/{number}", "--file", large)
            words = ("history", "shop/", "--prefix", "--by", "ana")
            self.assertEqual(fields(cluster.ok(*words)["changes"], "mod_revision"), [(last,), (first,)])
            self.assertEqual(fields(cluster.ok(*words, "--limit", 1)["changes"], "mod_revision"), [(last,)])

    def test_naming_something_unreadable_is_denied(self):
        with WithUsers(members=1) as cluster:
            cluster.add_user("ana", "read keys:shop/")
            cluster.add_user("ben", "read services:web locks:deploy")
            cluster.enable()
            ana, ben = cluster.issue("ana"), cluster.issue("ben")
            for allowed, denied, options in ((ana, ben, ("--lock=shop/leader", "--prefix=sh", "--kind=key,lock")),
                                             (ben, ana, ("--lock=deploy", "--service=web", "--kind=service,lock"))):
                for option in options:
                    cluster.ok_as(allowed, "events", option)
                    self.assertIn("lacks the permission read", cluster.refusal(denied, "events", option))
            for option in ("--kind=cluster", "--prefix=bank/"):
                self.assertIn("lacks the permission read", cluster.refusal(ana, "events", option))

    def test_a_cursor_does_not_reveal_a_key_that_the_user_may_not_read(self):
        with WithUsers(members=1, options=("--max-txn-ops", "1500")) as cluster:
            cluster.add_user("ana", "read keys:a/ keys:z/")
            cluster.enable()
            ana = bearer(cluster.issue("ana"))
            # The hidden keys lie between the readable keys of the same revision.
            for _ in range(4):
                put_many(cluster, ["a/1", *(f"m/hidden-{number}" for number in range(1498)), "z/1"])
            pages, body = [], {"filter": {"kinds": ["key"]}, "page": {"limit": 1}}
            while body:
                with request(cluster.endpoints, "/v1/events/list", body, ana) as response:
                    pages.append(json.load(response))
                body = pages[-1].get("next")
            self.assertEqual([event["key"] for page in pages for event in page["events"]], ["a/1", "z/1"] * 4)
            cursors = [base64.urlsafe_b64decode(page["next"]["page"]["cursor"] + "==") for page in pages[:-1]]
            self.assertEqual([cursor for cursor in cursors if b"hidden" in cursor], [])
            self.assertEqual(len(pages), 8, "the hidden keys cost no pages")

            with request(cluster.endpoints, "/v1/events/list", {"filter": {"kinds": ["key"]}, "fold": True}, ana) as response:
                folded = json.load(response)["events"]
            self.assertEqual([(event["key"], int(event["folded"]["changes"])) for event in folded], [("a/1", 4), ("z/1", 4)])

    def test_a_folded_folder_counts_only_readable_keys_and_separates_users(self):
        with WithUsers(members=1, options=("--max-txn-ops", "1500")) as cluster:
            cluster.add_user("ana", "read,write keys:shared/a")
            cluster.enable()
            ana = cluster.issue("ana")
            put_many(cluster, [f"shared/{team}{number}" for team, count in (("a", 30), ("b", 1400)) for number in range(count)])
            cluster.ok_as(ana, "put", "shared/a1", "mine")
            body = {"filter": {"kinds": ["key"]}, "fold": True}
            with request(cluster.endpoints, "/v1/events/list", body, bearer(ana)) as response:
                listed = json.load(response)["events"]
            self.assertEqual([(event["user"], int(event.get("folded", {}).get("keys", 0))) for event in listed], [("ana", 0), ("root", 30)])


class Members(unittest.TestCase):
    def test_a_member_that_is_added_and_removed(self):
        with Changing(members=1) as cluster:
            cluster.add_name("n2")
            cluster.ok("member", "add", "n2", cluster.peer("n2"), "--learner")
            cluster.join("n2")
            cluster.promote("n2")
            cluster.ok("member", "remove", "n2")
            listed = await_event(cluster, "member_removed", "--kind", "cluster")
            changes = ["member_added", "member_promoted", "member_removed"]
            self.assertEqual([event["type"] for event in listed if event["type"] in changes and event["name"] == "n2"], changes)

    @in_background
    def test_a_watch_continues_after_a_restore(self):
        with Cluster(1) as cluster:
            def register(name):
                cluster.ok("register", "web", "--id", name, "--address", "10.0.0.1:80", "--no-lease")

            def types_before(name):
                types = []
                while (event := watch.json())["id"] != name:
                    types.append(event["type"])
                return types

            cluster.ok("snapshot", "save", cluster.dir / "backup")
            for name in "abcd":
                register(name)
            watch = cluster.spawn("events", "--watch")
            types_before("d")
            cluster.kill("n1")
            shutil.rmtree(cluster.dir / "n1")
            cluster.options += ["--restore", cluster.dir / "backup"]
            cluster.start("n1")
            cluster.await_ready("n1")
            register("e")
            self.assertEqual(types_before("e").count("cluster_restored"), 1)
            restored = next(event for event in cluster.ok("events")["events"] if event["type"] == "cluster_restored")
            self.assertRegex(restored["detail"], r"of the preceding \d+[sm] are lost")
            self.assertEqual(cluster.ok("events", "--kind", "service")["complete_since"], {"service": restored["time"]})

    @in_background
    def test_locks_are_listed_without_a_quorum(self):
        with Cluster() as cluster:
            token = cluster.spawn("lock", "held", "--ttl", "10m").json()["token"]
            leader = cluster.leader()
            for name in set(cluster.names) - {leader}:
                cluster.kill(name)
            alone = {"endpoints": cluster.endpoint(leader)}
            done = cluster.run("locks", options=("--timeout", "300ms"), **alone)
            self.assertEqual(done.status, 3, done)
            self.assertIn(b"--serializable", done.err)
            self.assertEqual(cluster.ok("locks", "--serializable", **alone)["locks"][0]["holders"][0]["token"], token)
            self.assertEqual(cluster.ok("locks", "--consul", "--serializable", **alone), {"keys": []})
            self.assertEqual(cluster.run("locks", "held", "--serializable", "--holds", token, **alone).status, 2)

    @in_background
    def test_the_timeline_and_a_watch_survive_a_killed_leader_and_a_restart_of_all_members(self):
        with Cluster() as cluster:
            cluster.ok("register", "web", "--id", "a", "--address", "10.0.0.1:80", "--no-lease")
            leader = cluster.leader()
            watch = cluster.spawn("events", "--watch", "--limit", 0, options=("-o", "json", "--timeout", "3s"),
                                  endpoints=",".join(cluster.endpoint(name) for name in sorted(cluster.names, key=leader.__ne__)))
            seen = []

            def put_and_follow(key):
                eventually(lambda: cluster.run("put", key, "v").status == 0, f"{key} is written")
                while not seen or seen[-1]["key"] != key:
                    seen.append(watch.json())

            def await_same_events(name):
                words = ("--serializable", "--no-discovery")
                eventually(lambda: events(cluster, *words, endpoints=cluster.endpoint(name))[:len(seen)] == seen,
                           f"{name} has the events that the watch printed")

            put_and_follow("before")
            before = len(seen)
            leader = cluster.leader()  # A stall may have caused an election since the watch started.
            cluster.kill(leader)
            put_and_follow("after-the-leader")
            while not (elected := [event["name"] for event in seen[before:] if event["type"] == "cluster_leader_elected"]):
                seen.append(watch.json())
            self.assertNotEqual(elected[-1], leader)

            second, last = (name for name in cluster.names if name != leader)
            alone = {"endpoints": cluster.endpoint(last)}
            await_same_events(last)
            cluster.kill(second)
            eventually(lambda: "the watch keeps trying" in watch.errors(), "the watch reports the outage")
            done = cluster.run("events", options=("--timeout", "300ms"), **alone)
            self.assertEqual(done.status, 3, done)
            self.assertIn(b"--serializable", done.err)
            self.assertEqual(events(cluster, "--serializable", **alone)[:len(seen)], seen)

            cluster.kill(last)
            for name in cluster.names:
                cluster.start(name)
            for name in cluster.names:
                cluster.await_ready(name)
            put_and_follow("after-the-restart")
            self.assertEqual(events(cluster)[:len(seen)], seen)
            for name in cluster.names:
                await_same_events(name)
            watch.send(signal.SIGTERM)
            self.assertEqual(watch.end(), 128 + signal.SIGTERM)


if __name__ == "__main__":
    unittest.main()
