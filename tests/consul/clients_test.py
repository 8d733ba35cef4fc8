"""Traefik, Prometheus, Patroni, python3-consul and npm's `consul`, through a follower."""
import filecmp
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import consul as python_consul

from cluster import BIN, PATIENCE, Running, eventually, free_ports
from consul_api import Target, in_background
from contract import Contract, servers
from programs import ENVIRONMENT, conda_program
from proxies import get

HERE = pathlib.Path(__file__).parent
LIMIT = 60  # seconds for a large program to start or to poll
PATRONI = {}  # "failover": the Future of fail_over()


def start_patroni(api, name, target):
    settings = {"name": name, "scope": "orders", "host": api.endpoint, "ttl": 20, "loop_wait": 2, "retry_timeout": PATIENCE,
                "register_service": True, "service_check_interval": "1s", "api_url": f"http://{target.address}/patroni"}
    node = Running([sys.executable, "-B", HERE / "patroni_node.py", json.dumps(settings)], ENVIRONMENT)
    unittest.addModuleCleanup(node.close)
    return node


def fail_over(api, targets):
    """Starts two Patroni nodes and kills the primary. Returns: the roles that the nodes reported."""
    first = start_patroni(api, "first", targets[0])
    roles = [first.line(LIMIT)]
    second = start_patroni(api, "second", targets[1])
    roles.append(second.line(LIMIT))
    eventually(lambda: api.ids("orders", passing=1, tag="master") == ["orders/first"], "the primary passes its check")
    first.process.kill()
    targets[0].stop()
    return [*roles, second.line(LIMIT)]


def setUpModule():
    """A failover takes 20 s, so it runs during the other tests."""
    targets = [unittest.enterModuleContext(Target()) for _ in range(2)]
    PATRONI["failover"] = in_background(fail_over, servers()["follower"], targets)


class Clients(Contract):
    role = "follower"

    def setUp(self):
        super().setUp()
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *words):
        self.addCleanup(Running(words, ENVIRONMENT).close)

    def start_traefik(self, *options):
        self.port, = free_ports(1)
        self.start(conda_program("traefik"), f"--entrypoints.web.address=127.0.0.1:{self.port}", "--global.checknewversion=false",
                   "--global.sendanonymoususage=false", "--providers.providersthrottleduration=100ms", *options)

    def await_backends(self, *bodies):
        eventually(lambda: {get(self.port, "/shop")[1] for _ in range(4)} == set(bodies), f"Traefik routes to {bodies}", LIMIT)

    def test_traefik_routes_to_the_healthy_instances_of_the_catalog(self):
        provider = "--providers.consulcatalog"
        self.start_traefik(f"{provider}.endpoint.address={self.api.endpoint}", f"{provider}.exposedbydefault=false",
                           f"{provider}.watch=true")
        tags = ["traefik.enable=true", "traefik.http.routers.shop.rule=Path(`/shop`)"]
        blue, green = (self.enterContext(Target(body=body)) for body in (b"blue", b"green"))
        for target in (blue, green):
            self.api.register(self.name, ID=f"{self.name}-{target.port}", Port=target.port, Tags=tags,
                              Check={"TTL": "10m", "Status": "passing"})
        self.await_backends(b"blue", b"green")
        self.api.write(f"agent/check/fail/service:{self.name}-{blue.port}")
        self.await_backends(b"green")

    def test_traefik_follows_its_configuration_in_keys(self):
        blue, green = (self.enterContext(Target(body=body)) for body in (b"blue", b"green"))
        url = f"kv/{self.name}/http/services/shop/loadbalancer/servers/0/url"
        self.api.write(url, f"http://{blue.address}")
        self.api.write(f"kv/{self.name}/http/routers/shop/rule", "Path(`/shop`)")
        self.api.write(f"kv/{self.name}/http/routers/shop/service", "shop")
        self.start_traefik(f"--providers.consul.endpoints={self.api.endpoint}", f"--providers.consul.rootkey={self.name}")
        self.await_backends(b"blue")
        self.api.write(url, f"http://{green.address}")
        self.await_backends(b"green")

    def test_prometheus_scrapes_the_registered_instances(self):
        exporter, (port,) = self.enterContext(Target(body=b"answer 42\n")), free_ports(1)
        self.api.register(self.name, Port=exporter.port, Tags=["metrics", "blue"], Meta={"rack": "7"})
        discovery = {"server": self.api.endpoint, "tags": ["metrics"], "refresh_interval": "1s"}
        settings = {"global": {"scrape_interval": "1s"}, "scrape_configs": [{"job_name": "all", "consul_sd_configs": [discovery]}]}
        (self.dir / "prometheus.yml").write_text(json.dumps(settings))
        # Debian builds Prometheus without Consul service discovery.
        self.start(conda_program("prometheus"), f"--config.file={self.dir}/prometheus.yml", f"--storage.tsdb.path={self.dir}/tsdb",
                   f"--web.listen-address=127.0.0.1:{port}")

        def targets():
            status, body, _ = get(port, "/api/v1/targets")
            return json.loads(body)["data"]["activeTargets"] if status == 200 else []
        eventually(lambda: exporter.requests, "Prometheus scrapes the instance", LIMIT)
        labels = targets()[0]["discoveredLabels"]
        self.assertEqual(labels["__address__"], exporter.address)
        self.assert_fields({name.removeprefix("__meta_consul_"): value for name, value in labels.items()}, service=self.name, dc="dc1",
                           tags=",metrics,blue,", service_metadata_rack="7", health="passing", node=self.api.node_name())
        self.api.deregister(self.name)
        eventually(lambda: not targets(), "Prometheus drops the instance", LIMIT)

    def test_python3_consul(self):
        host, port = self.api.endpoint.split(":")
        client, key = python_consul.Consul(host, int(port)), f"{self.name}/a"
        self.addCleanup(client.http.session.close)
        index, missing = client.kv.get(key)
        self.assertIsNone(missing)
        session = client.session.create(name="python", ttl=60, lock_delay=0, behavior="delete")
        self.assertTrue(client.kv.put(key, "one", flags=7, acquire=session))
        self.assert_fields(client.kv.get(key, index=index, wait="10s")[1], Value=b"one", Flags=7, Session=session)
        self.assertEqual(client.session.renew(session)["Name"], "python")
        client.session.destroy(session)
        self.assertIsNone(client.kv.get(key)[1])
        self.assertRaises(python_consul.NotFound, client.session.renew, session)

        target = self.enterContext(Target())
        self.assertTrue(client.agent.service.register(self.name, port=80, tags=["blue"], check=python_consul.Check.http(target.url, "1s")))
        self.addCleanup(self.api.deregister, self.name)
        entry, = eventually(lambda: client.health.service(self.name, passing=True, tag="blue")[1], "the instance passes")
        self.assertEqual((entry["Service"]["Port"], client.catalog.services()[1][self.name]), (80, ["blue"]))
        self.assertRaises(python_consul.ACLDisabled, client.acl.list)

    def test_npm_consul(self):
        folder = BIN.parent / "npm-consul"
        installed = folder / "node_modules" / "installed-lock.json"
        if not (installed.exists() and filecmp.cmp(installed, HERE / "package-lock.json", shallow=False)):
            folder.mkdir(exist_ok=True)
            for name in ("package.json", "package-lock.json"):
                shutil.copy(HERE / name, folder)
            subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", "--prefer-offline"],
                           cwd=folder, timeout=200, check=True)
            shutil.copy(HERE / "package-lock.json", installed)
        done = subprocess.run(["node", HERE / "node_client.js", self.api.endpoint, self.name], capture_output=True, text=True,
                              env=os.environ | {"NODE_PATH": str(folder / "node_modules")}, timeout=LIMIT, check=False)
        self.assertEqual((done.returncode, done.stdout), (0, "done\n"), done.stderr)


class Patroni(Contract):
    role = "follower"

    def test_the_replica_takes_over_when_the_session_of_the_primary_expires(self):
        self.assertEqual(PATRONI["failover"].result(), ["master", "replica", "master"])
        self.assertEqual(self.api.value("service/orders/leader"), "second")
        self.assertEqual(self.api.read("kv/service/orders/members/?keys"), ["service/orders/members/second"])
        eventually(lambda: self.api.ids("orders", passing=1, tag="master") == ["orders/second"], "only the new primary passes")


if __name__ == "__main__":
    unittest.main()
