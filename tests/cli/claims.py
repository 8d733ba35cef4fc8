"""The base of tests that start holders and waiters of locks."""
import http.client
import json
import subprocess

from cluster import PATIENCE, eventually
from single_node import SingleNode


class Claims(SingleNode):
    def lock(self, name):
        return (self.ok("locks", name)["locks"] or [{"holders": [], "queue": []}])[0]

    def owners(self, name, place="holders"):
        return [claim["owner"] for claim in self.lock(name)[place]]

    def claim(self, owner, command, name, *words):
        """Returns when it holds or waits. Without COMMAND it holds until its input is closed."""
        running = self.spawn(command, name, "--owner", owner, *words, stdin=subprocess.PIPE)
        eventually(lambda: owner in self.owners(name) + self.owners(name, "queue"), f"{owner} at {name}")
        return running

    def finish(self, running):
        running.process.stdin.close()
        self.assertEqual(running.end(), 0, running.errors())

    def post(self, method, **body):
        """Calls the HTTP API. Returns the status and the response."""
        connection = http.client.HTTPConnection(self.cluster.endpoints, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("POST", f"/v1/{method}", json.dumps(body))
        response = connection.getresponse()
        return response.status, json.load(response)
