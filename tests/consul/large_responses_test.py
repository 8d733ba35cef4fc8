"""Large lists are complete, and fit in a small member however many different requests read them."""
import json
import unittest

from cluster import eventually
from consul_api import Api, in_background
from memory_test import Limited, needs_prlimit

INSTANCES = 80
READERS = 100
META = {f"key{number}": "v" * 4000 for number in range(10)}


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
            for connection, tag in zip(connections, tags):
                self.addCleanup(connection.close)
                connection.request("GET", f"/v1/health/service/web?tag={tag}")
            responses = [connection.getresponse() for connection in connections]

            def ids(response):
                return [entry["Service"]["ID"] for entry in json.load(response)]
            for found in [in_background(ids, response) for response in responses]:
                self.assertEqual(found.result(), [f"web-{number:02}" for number in range(INSTANCES)])
            self.assertIsNone(cluster.servers["n1"].poll())


if __name__ == "__main__":
    unittest.main()
