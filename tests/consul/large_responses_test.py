"""Large lists are complete with and without gzip, and fit in a small member however many different requests read them."""
import gzip
import json
import random
import unittest

from cluster import PATIENCE, eventually
from consul_api import Api, ClusterTest, in_background
from http2_client import Http2
from memory_test import Limited, needs_prlimit
from stalled_clients import connect

INSTANCES = 80
READERS = 100
META = {f"key{number}": "v" * 4000 for number in range(10)}
GZIP = {"Accept-Encoding": "gzip"}


class Encodings(ClusterTest):
    PATH = "health/service/web"

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        for number in range(5):
            cls.api.register("web", ID=f"web-{number}", Meta=META)

    def test_a_list_is_compressed_only_if_the_client_accepts_gzip(self) -> None:
        plain = self.api.get(self.PATH).body
        for codings, is_compressed in [("gzip", True), ("br, GZip ; Q=0.5", True), ("*", True), ("x-gzip", True), ("", False),
                                       ("br", False), ("gzip;q=0", False), ("*, gzip;q=0.000", False), ("gzip;q=x", False),
                                       ("identity, gzip;q=0.5", False), ("identity;q=0.1, gzip;q=0.5", True)]:
            with self.subTest(codings):
                response = self.api.with_headers({"Accept-Encoding": codings}).get(self.PATH)
                self.assertEqual(response.headers["Vary"], "Accept-Encoding")
                self.assertEqual(response.headers["Content-Encoding"], "gzip" if is_compressed else None)
                self.assertEqual(gzip.decompress(response.body) if is_compressed else response.body, plain)
                self.assertEqual(len(response.body) < len(plain) / 10, is_compressed)

    def test_a_short_list_is_not_compressed(self) -> None:
        self.assertEqual(self.api.with_headers(GZIP).read(self.PATH, tag="absent"), [])

    def test_http2_watchers_of_a_large_random_value_get_the_same_text(self) -> None:
        path = f"/v1/kv/large?index={self.api.get('kv/large').index}"
        with Http2(self.cluster) as client:
            queries = [client.send(path, method="GET", headers=[("accept-encoding", "gzip")]) for _ in range(3)]
            self.api.write("kv/large", random.Random(1).randbytes(400_000))
            self.assertEqual({gzip.decompress(client.body(query)) for query in queries}, {self.api.get("kv/large").body})

    def test_a_response_to_http_1_0_ends_with_the_connection(self) -> None:
        with connect(self.cluster) as link, link.makefile("rb") as incoming:
            link.settimeout(PATIENCE)
            # No other request has this filter, so the member does not know the length of the list.
            link.sendall(f"GET /v1/{self.PATH}?filter=Service.Port==0 HTTP/1.0\r\nConnection: keep-alive\r\n\r\n".encode())
            head, _, body = incoming.read().partition(b"\r\n\r\n")
        self.assertNotRegex(head, b"Transfer-Encoding|Content-Length")
        self.assertEqual(body, self.api.get(self.PATH).body)


@needs_prlimit
class LargeResponses(unittest.TestCase):
    def test_different_requests_for_a_large_service_stay_within_the_memory_limit(self):
        with Limited(1, f"--data={256 << 20}") as cluster:
            api = Api(cluster.endpoint("n1"))
            eventually(lambda: api.put("agent/service/deregister/none").status == 200, "the member accepts writes")
            tags = [f"t{number}" for number in range(READERS)]
            for number in range(INSTANCES):
                api.register("web", ID=f"web-{number:02}", Tags=tags, Meta=META)

            # Each response has 3 MB, and each tag makes it a different one. Nobody reads until all have started.
            connections = [api.connect() for _ in tags]
            for number, (connection, tag) in enumerate(zip(connections, tags)):
                self.addCleanup(connection.close)
                connection.request("GET", f"/v1/health/service/web?tag={tag}", headers={} if number % 10 else GZIP)
            responses = [connection.getresponse() for connection in connections]

            def ids(response):
                text = gzip.open(response) if response.headers["Content-Encoding"] else response
                return [entry["Service"]["ID"] for entry in json.load(text)]
            for found in [in_background(ids, response) for response in responses]:
                self.assertEqual(found.result(), [f"web-{number:02}" for number in range(INSTANCES)])
            self.assertIsNone(cluster.servers["n1"].poll())


if __name__ == "__main__":
    unittest.main()
