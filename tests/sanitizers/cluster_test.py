"""A short run of three instrumented members: every protocol, a failover, a restart and a clean shutdown."""
import contextlib
import json
import pathlib
import signal
import socket
import ssl
import subprocess
import sys
import unittest
import urllib.request

from cluster import PATIENCE, Cluster, eventually
from discovering import Discovering, SrvServer
from http2_client import Http2
from stalled_clients import MIB, PARTIAL_REQUESTS, connect, http1_request, over_budget, stalled, unread_http2
from websocket_frames import (CLOSE, CONTINUATION, PING, PONG, TEXT, WATCH_LARGE, close_code, client_frame, partial_websocket, read_message,
                              unread_websocket, upgrade)

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "consul"))
from consul_api import ConsulCluster, Target, in_background  # noqa: E402


def http(cluster, member, path, body=None):
    context = None
    if cluster.tls:
        certs = cluster.certs("client", "client")
        context = ssl.create_default_context(cafile=certs / "ca.pem")
        context.load_cert_chain(certs / "cert.pem", certs / "key.pem")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    url = f"{'https' if cluster.tls else 'http'}://{cluster.endpoint(member)}{path}"
    with opener.open(url, body and json.dumps(body).encode(), timeout=PATIENCE) as response:
        return response.read().decode()


class Sanitized(unittest.TestCase):
    def test_in_plaintext(self):
        self.exercise(tls=False)

    def test_over_tls(self):
        self.exercise(tls=True)

    def test_eviction_in_plaintext(self):
        self.evict(tls=False)

    def test_eviction_over_tls(self):
        self.evict(tls=True)

    def test_waiting_requests_are_abandoned_woken_and_stopped(self):
        with Cluster(members=1) as cluster, Http2(cluster) as client:
            for lease in (1, 2):
                client.call("leases/grant", {"lease": lease, "ttlMs": 600_000})
            revision = client.call("locks/acquire", {"acquire": {"lock": "job", "lease": 1}})["revision"]
            wait = {"wait": {"after": revision}}
            acquire = {"acquire": {"lock": "job", "lease": 2, "queue": True}}
            subjects = {"keys": {"range": {"key": "a"}}, "service": {"service": "web"}, "locks": {"lock": "job"}, "cluster": {}}
            requests = {
                "/v1/config/get": {"call": wait, "get": {"range": {"key": "a"}}},
                "/v1/registry/resolve": {"call": wait, "service": "web"},
                "/v1/locks/acquire": acquire,
                "/v1/streams/acquire": acquire,
                "/v1/streams/watch": {"watches": [{"id": kind, kind: subject} for kind, subject in subjects.items()]}}

            def start_all():
                links = [self.enterContext(connect(cluster)) for _ in requests]
                for link, (path, body) in zip(links, requests.items()):
                    link.sendall(http1_request(path, json.dumps(body).encode()))
                streams = [client.send(path, body) for path, body in requests.items()]
                while b"event: cluster" not in client.bodies.get(streams[-1], b""):
                    client.read_frame()
                return links, streams

            for link, stream in zip(*start_all()):
                link.close()
                client.cancel(stream)
            _, streams = start_all()
            client.call("config/put", {"put": {"key": "a", "value": "1"}})
            self.assertEqual(client.json(streams[0])["count"], 1)
            self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            self.assert_no_report(cluster, "n1")

    def test_websockets_are_closed_rejected_evicted_and_stopped(self):
        with Cluster(members=1, options=("--max-memory", "256MiB")) as cluster:
            def websocket(path, *frames):
                link = upgrade(self.enterContext(connect(cluster)), path)
                link.sendall(b"".join(frames))
                return link

            watch = websocket("/v3/watch", client_frame(TEXT, WATCH_LARGE[:9], final=False), client_frame(PING, b"ping"))
            self.assertEqual(read_message(watch), (PONG, b"ping"))
            watch.sendall(client_frame(CONTINUATION, WATCH_LARGE[9:]))
            self.assertIn(b'"created":true', read_message(watch)[1])
            http(cluster, "n1", "/v1/config/put", {"put": {"key": "large", "value": "x" * MIB}})
            self.assertGreater(len(read_message(watch)[1]), MIB)

            request = client_frame(TEXT, b'{"key":"bGFyZ2U="}')
            self.assertEqual(close_code(websocket("/v3/kv/range", request, request)), 1000)
            self.assertEqual(close_code(websocket("/v3/watch", client_frame(TEXT, WATCH_LARGE), client_frame(CLOSE))), 1000)
            self.assertEqual(close_code(websocket("/v3/watch", client_frame(CONTINUATION))), 1002)
            fragments = client_frame(TEXT, final=False) + client_frame(CONTINUATION, final=False) * 5000
            self.assertEqual(close_code(websocket("/v3/watch", fragments)), 1009)
            websocket("/v3/kv/range", request).close()
            websocket("/v3/watch", request[:-1]).close()
            with over_budget(cluster, "requests", partial_websocket, 6):
                pass

            silent = websocket("/v3/kv/put")
            with stalled(cluster, unread_websocket, 1), stalled(cluster, partial_websocket, 1):
                self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            self.assertEqual([close_code(watch), close_code(silent)], [1001, 1001])
            self.assert_no_report(cluster, "n1")

    def test_discovery_waits_stops_completes_and_rejects_a_late_member(self):
        with Cluster(members=1) as service, Discovering("--discovery-endpoints", service.endpoints, "--discovery-token", "shop",
                                                        "--discovery-size", 2) as cluster:
            cluster.start("n1")
            cluster.await_log("n1", "event=discovery_waiting")
            self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            self.assert_no_report(cluster, "n1")
            cluster.bootstrap("n1", "n2")
            self.assertIn("already belongs to the cluster", cluster.failure("n3")[1])
            for member in ("n1", "n2"):
                cluster.ok("put", "key", member, endpoints=cluster.endpoint(member))
                cluster.ok("get", "key", "--serializable", endpoints=cluster.endpoint(member))
            for member in ("n1", "n2"):
                self.assertEqual(cluster.kill(member, signal.SIGTERM), 0)
            for member in ("n1", "n2", "n3"):
                self.assert_no_report(cluster, member)

    def test_srv_discovery(self):
        with SrvServer() as dns, Discovering(*dns.options, "--discovery-size", 1, "--name", "127.0.0.1") as cluster:
            cluster.start("n1")
            cluster.await_log("n1", "event=discovery_waiting")
            dns.records = [("127.0.0.1", cluster.peer_ports["n1"])]
            cluster.await_ready("n1")
            self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            self.assert_no_report(cluster, "n1")

    def test_consul_checks_queries_and_sessions_run_and_stop(self):
        with ConsulCluster() as cluster, Target("127.0.0.2") as target, socket.create_server(("127.0.0.2", 0)) as silent:
            follower = cluster.follower()
            api = cluster.api(follower, source="127.0.0.2")
            api.register("web", Port=target.port, Tags=["blue"], Checks=[
                {"HTTP": target.url, "Interval": "1s"}, {"TCP": target.address, "Interval": "1s"}, {"TTL": "10m"}])
            api.write("agent/check/pass/service:web:3", note="fine")
            eventually(lambda: api.ids("web", passing=1), "all checks pass")
            # These checks are still running when their service is removed, and when the members stop.
            for name in ("removed", "hanging"):
                api.register(name, Check={"HTTP": f"http://127.0.0.2:{silent.getsockname()[1]}/", "Interval": "1s", "Timeout": "5m"})

            session = api.session(TTL="10m", ServiceChecks=[{"ID": "service:web:1"}])
            api.write("txn", [{"KV": {"Verb": "lock", "Key": "app/lock", "Value": "MQ==", "Flags": 7, "Session": session}},
                              {"KV": {"Verb": "get-tree", "Key": "app/"}}])
            self.assertEqual(api.put("txn", [{"KV": {"Verb": "check-not-exists", "Key": "app/lock"}}]).status, 409)
            api.write(f"session/renew/{session}")

            def blocking_paths():
                paths = ("kv/app/lock?", "kv/app/?recurse&", "health/service/web?", "health/state/any?", "session/list?")
                return [f"{path}index={api.get(path).index}" for path in paths]

            def send_all(paths):
                links = [self.enterContext(contextlib.closing(api.connect())) for _ in paths]
                for link, path in zip(links, paths):
                    link.request("GET", "/v1/" + path)
                return links

            paths = blocking_paths()
            abandoned, woken = send_all(paths), [in_background(api.get, path) for path in paths * 2]
            self.assertEqual(api.get(paths[0], wait="200ms").json[0]["Session"], session)
            for link in abandoned:
                link.close()
            target.status = 503
            self.assertEqual({query.result(PATIENCE).status for query in woken}, {200})
            self.assertNotIn("Session", api.entry("app/lock"))

            api.deregister("removed")
            send_all(blocking_paths())
            self.assertEqual(api.ids("hanging"), ["hanging"])
            for member in sorted(cluster.names, key=lambda name: name != follower):
                self.assertEqual(cluster.kill(member, signal.SIGTERM), 0)
                self.assert_no_report(cluster, member)

    def evict(self, tls):
        with Cluster(members=1, tls=tls, options=("--max-memory", "256MiB", "--handshake-timeout", "10m")) as cluster:
            http(cluster, "n1", "/v1/config/put", {"put": {"key": "large", "value": "x" * MIB}})
            for send in PARTIAL_REQUESTS.values():
                with over_budget(cluster, "requests", send, 6):
                    pass
            with over_budget(cluster, "responses", unread_http2, 2):
                pass
            with stalled(cluster, PARTIAL_REQUESTS["Cap'n Proto"], 1), stalled(cluster, PARTIAL_REQUESTS["HTTP/2 stream"], 1):
                self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            self.assert_no_report(cluster, "n1")

    def exercise(self, tls):
        with Cluster(tls=tls) as cluster:
            cluster.variables["HOLDFAST_TIMEOUT"] = f"{PATIENCE:g}s"
            watch = cluster.spawn("watch", "app/", "--prefix", "--from-revision", "1")
            cluster.spawn("register", "web", "--id", "web-1", "--address", "127.0.0.1:81", "--ttl", "60s").json()
            holder = cluster.spawn("lock", "deploy", "--ttl", "60s", stdin=subprocess.PIPE)
            token = holder.json()["token"]
            waiter = cluster.spawn("lock", "deploy", "--ttl", "60s", stdin=subprocess.PIPE)
            for member in cluster.names:
                http(cluster, member, "/v1/config/put", {"put": {"key": f"app/{member}", "value": "x" * 300_000}})
                self.assertEqual(watch.json()["key"], f"app/{member}")
                self.assertIn('"count":"3"' if member == "n3" else '"count"',
                              http(cluster, member, "/v3/kv/range", {"key": "YQ==", "range_end": "Yg==", "count_only": True}))
                self.assertIn("holdfast_", http(cluster, member, "/metrics"))

            leader = cluster.leader()
            cluster.kill(leader)
            self.assert_no_report(cluster, leader)
            eventually(lambda: cluster.run("put", "app/after", "failover").status == 0, "the others elect a leader")
            self.assertEqual(watch.json()["key"], "app/after")
            holder.process.stdin.close()
            self.assertGreater(waiter.json()["token"], token)

            cluster.start(leader)
            cluster.await_ready(leader)
            self.assertEqual(len(cluster.ok("resolve", "web", endpoints=cluster.endpoint(leader))["instances"]), 1)
            cluster.ok("snapshot", "save", cluster.dir / "backup")
            for member in cluster.names:
                self.assertEqual(cluster.kill(member, signal.SIGTERM), 0)  # LeakSanitizer changes the status
                self.assert_no_report(cluster, member)

    def assert_no_report(self, cluster, member):
        self.assertNotRegex(cluster.log(member), "Sanitizer|runtime error")


if __name__ == "__main__":
    unittest.main()
