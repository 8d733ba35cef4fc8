"""Runs the commands of docs/compatibility/consul.md against a real Consul and a Holdfast cluster."""
import pathlib
import re
import subprocess
import unittest

from cluster import BIN, eventually, free_ports
from consul_api import ConsulCluster, Target
from programs import conda_program, real_consul

PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs" / "compatibility/consul.md").read_text()
KEYS = {"shop/color": (b"blue", 0), "shop/empty/": (b"", 0), "shop/logo.png": (bytes(range(256)), 2**64 - 1), "caf%C3%A9": (b"open", 7)}


def example(language):
    return re.search(rf"```{language}\n(.*?)```", PAGE, re.S)[1]


class OnTwoPorts(ConsulCluster):
    """One member with the page's `listen` option."""

    def __init__(self):
        super().__init__(1)
        self.consul_endpoint = f"127.0.0.1:{free_ports(1)[0]}"

    def server_words(self, name):
        listen = re.search(r'listen = "(.*)"', example("toml"))[1]
        listen = listen.replace("0.0.0.0:2379", self.endpoint(name)).replace("0.0.0.0:8500", self.consul_endpoint)
        return [listen if word == self.endpoint(name) else word for word in super().server_words(name)]


class Moving(unittest.TestCase):
    def setUp(self):
        self.old = self.enterContext(real_consul())
        self.cluster = self.enterContext(OnTwoPorts())
        self.new = self.cluster.api()

    def follow(self, title):
        """Runs the commands of a section. Returns: their outputs."""
        commands = re.findall(r"(?m)^    \$ (.*)", PAGE.split(f"## {title}\n")[1].split("\n##")[0])
        self.assertTrue(commands, title)
        environment = self.cluster.environment()
        environment["PATH"] = f"{BIN}:{pathlib.Path(conda_program('consul')).parent}:{environment['PATH']}"
        outputs = []
        for command in commands:
            command = command.replace("consul.example:8500", self.old.endpoint).replace("n1.example:8500", self.cluster.consul_endpoint)
            done = subprocess.run(["bash", "-o", "pipefail", "-c", command], cwd=self.cluster.dir, env=environment, capture_output=True,
                                  text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 0, done)
            outputs.append(done.stdout)
        return outputs

    def test_the_keys_and_services_move(self):
        self.assertRegex(self.follow("Listen on port 8500")[0], r"n1 .* alive")

        for key, (value, flags) in KEYS.items():
            self.old.write(f"kv/{key}", value, flags=flags)
        self.old.write("kv/shop/lock", "held", acquire=self.old.session())
        self.follow("Copy the keys")
        for key, expected in KEYS.items():
            self.assertEqual((self.new.get(f"kv/{key}?raw").body, self.new.entry(key)["Flags"]), expected)
        self.assertNotIn("Session", self.new.entry("shop/lock"))
        index = self.new.get("kv/?recurse").index
        self.follow("Copy the keys")
        self.assertEqual(self.new.get("kv/?recurse").index, index, "a repeated import changes nothing")

        target = self.enterContext(Target())
        self.cluster.file("web.json", example("json").replace("8080", str(target.port)))
        self.old.register("web", Port=target.port)
        self.assertIn(f"127.0.0.1:{target.port}", "".join(self.follow("Move the services")))
        self.assertEqual(self.new.ids("web", passing=1), ["web"])
        self.assertTrue(target.requests)
        eventually(lambda: self.old.ids("web") == [], "the service leaves Consul")


if __name__ == "__main__":
    unittest.main()
