"""DNS through real forwarders and clients: dnsmasq, CoreDNS, HAProxy, glibc and musl.

The C libraries query only port 53 of the servers in /etc/resolv.conf. These tests therefore run in private network and mount
namespaces, which also keep every query on this machine."""
import contextlib
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import time
import unittest

from cluster import BIN, PATIENCE, eventually
from dns_test import WithDns
from proxies import HAPROXY, start_program
from small_disk import LIBC, take_own_mounts

NEW_NETWORK = 0x40000000
DOC = (pathlib.Path(__file__).parents[2] / "docs/guides/dns-and-prometheus.md").read_text(encoding="utf-8")
SYSTEM_FILES = {
    "resolv.conf": "nameserver 127.0.0.1\n",
    "hosts": "127.0.0.1 localhost\n127.0.0.7 db.example\n",
    "nsswitch.conf": "hosts: files dns\n",
}
LOOKUP_SOURCE = r"""
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
int main(int argc, char** argv) {
  struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
  if (argc != 2 || getaddrinfo(argv[1], NULL, &hints, &found) != 0) return 1;
  for (; found; found = found->ai_next) puts(inet_ntoa(((struct sockaddr_in*)found->ai_addr)->sin_addr));
}
"""
PROGRAMS = {}  # name: path, or None if it is missing


def find_program(name):
    return shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin:{BIN.parent / 'conda-forge/bin'}")


def find_coredns():
    """Debian has no CoreDNS package, so it is installed from conda-forge into the build directory."""
    if not find_program("coredns") and find_program("micromamba"):
        with contextlib.suppress(subprocess.TimeoutExpired):
            subprocess.run(["micromamba", "create", "-y", "-q", "-p", BIN.parent / "conda-forge",
                            "--override-channels", "-c", "conda-forge", "coredns"], timeout=120, check=False)
    return find_program("coredns")


def compile_lookup(compiler, output):
    if not find_program(compiler):
        return None
    subprocess.run([compiler, "-x", "c", "-o", output, "-"], input=LOOKUP_SOURCE, text=True, check=True)
    return output


def setUpModule():
    directory = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    PROGRAMS.update(dnsmasq=find_program("dnsmasq"), coredns=find_coredns(), haproxy=find_program(HAPROXY),
                    glibc=compile_lookup("gcc", directory / "glibc"), musl=compile_lookup("musl-gcc", directory / "musl"))
    if not take_own_mounts() or LIBC.unshare(NEW_NETWORK) != 0:
        raise unittest.SkipTest("this system does not allow private namespaces")
    subprocess.run([find_program("ip"), "link", "set", "lo", "up"], check=True)
    for name, text in SYSTEM_FILES.items():
        (directory / name).write_text(text, encoding="ascii")
        subprocess.run(["mount", "--no-mtab", "--bind", directory / name, f"/etc/{name}"], check=True)


def program(name):
    if not PROGRAMS[name]:
        raise unittest.SkipTest(f"{name} is not installed; run scripts/deps --tests, and install micromamba for CoreDNS")
    return PROGRAMS[name]


def documented_config(heading, cluster):
    """The configuration file in that section of docs/guides/dns-and-prometheus.md, pointed at the cluster."""
    block = re.search(rf"# {heading}\n.*?^In [^\n]*:\n((?:\n|    [^\n]*\n)+)", DOC, re.DOTALL | re.MULTILINE).group(1)
    block = re.sub(r"10\.0\.0\.\d([:#])8600", rf"127.0.0.1\g<1>{cluster.port}", block)
    return re.sub(r"^    ", "", block, flags=re.MULTILINE)


@contextlib.contextmanager
def forwarder(name, cluster):
    """Runs dnsmasq or CoreDNS as the system's name server."""
    config = cluster.dir / f"{name}.conf"
    config.write_text(documented_config(name, cluster), encoding="ascii")
    options = {"dnsmasq": ["--no-daemon", "--no-resolv", "--no-hosts", "--listen-address=127.0.0.1", "--bind-interfaces",
                           f"--conf-file={config}"],
               "CoreDNS": ["-quiet", "-conf", config]}[name]
    with contextlib.ExitStack() as stack:
        start_program(stack, program(name.lower()), *options)
        eventually(lambda: look_up("glibc", "7f000001.addr.holdfast"), f"{name} forwards queries")
        yield


def look_up(library, name):
    done = subprocess.run([program(library), name], capture_output=True, text=True, timeout=PATIENCE, check=False)
    return sorted(done.stdout.split())


def register_many(cluster, count):
    addresses = sorted(f"127.0.4.{number}" for number in range(1, count + 1))
    for address in addresses:
        cluster.register("web", address, address)
    return addresses


class Forwarders(unittest.TestCase):
    def test_an_instance_with_a_host_name_resolves(self):
        with WithDns() as cluster:
            cluster.await_dns()
            for service, address in (("web", "127.0.0.5"), ("shop", "web.service.holdfast"), ("db", "db.example"),
                                     ("replica", "db.service.dc1.holdfast")):
                cluster.register(service, "a", address)
            for name in ("dnsmasq", "CoreDNS"):
                with self.subTest(name), forwarder(name, cluster):
                    for library in ("glibc", "musl"):
                        found = [look_up(library, f"{service}.service.holdfast") for service in ("shop", "db", "replica")]
                        self.assertEqual(found, [["127.0.0.5"], ["127.0.0.7"], ["127.0.0.7"]], library)

    def test_musl_resolves_a_large_service_with_an_address_limit(self):
        with WithDns(options=("--dns-max-addresses", "8")) as cluster:
            cluster.await_dns()
            addresses = register_many(cluster, 40)
            for name in ("dnsmasq", "CoreDNS"):
                with self.subTest(name), forwarder(name, cluster):
                    subsets = [look_up("musl", "web.service.holdfast") for _ in range(5)]
                    self.assertEqual([len(subset) for subset in subsets], [8] * 5)
                    self.assertLessEqual(set().union(*subsets), set(addresses))
                    self.assertGreater(len(set().union(*subsets)), 8)

    def test_glibc_gets_all_instances_by_default(self):
        with WithDns() as cluster, forwarder("dnsmasq", cluster):
            addresses = register_many(cluster, 100)
            self.assertEqual(look_up("glibc", "web.service.holdfast"), addresses)


class SystemResolver(unittest.TestCase):
    def test_the_cname_comes_alone_if_the_lookup_fails_or_is_disabled(self):
        for options, host in (((), "unknown.example"), (("--dns-no-host-lookup",), "db.example")):
            with WithDns(options=options) as cluster:
                cluster.await_dns()
                cluster.register("db", "a", host)
                self.assertEqual(cluster.short("db.service.holdfast"), [f"{host}."])

    def test_a_silent_name_server_delays_neither_other_names_nor_shutdown(self):
        with WithDns() as cluster, socket.socket(type=socket.SOCK_DGRAM) as silent:
            silent.bind(("127.0.0.1", 53))
            cluster.await_dns()
            cluster.register("slow", "a", "slow.example")
            cluster.register("db", "a", "db.example")
            self.assertEqual(cluster.short("+time=4", "slow.service.holdfast"), ["slow.example."])
            self.assertIn(b"\4slow\7example", silent.recv(512, socket.MSG_DONTWAIT))
            self.assertEqual(cluster.short("db.service.holdfast"), ["127.0.0.7", "db.example."])
            cluster.servers["n1"].terminate()
            self.assertEqual(cluster.servers["n1"].wait(4), 0)


class Haproxy(unittest.TestCase):
    def test_server_template_keeps_all_of_sixty_instances(self):
        with WithDns(options=("--dns-udp-size", "8192")) as cluster, contextlib.ExitStack() as stack:
            cluster.await_dns()
            addresses = register_many(cluster, 60)
            stats, config = cluster.dir / "stats", cluster.dir / "haproxy.cfg"
            config.write_text(f"global\n nbthread 1\n maxconn 50\n stats socket {stats}\n"
                              "defaults\n timeout connect 1s\n timeout client 1s\n timeout server 1s\n"
                              f"frontend front\n bind {cluster.dir / 'front'}\n default_backend web\n"
                              + documented_config("HAProxy", cluster), encoding="ascii")
            start_program(stack, program("haproxy"), "-q", "-db", "-f", config)

            def running_servers():
                with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as reply:
                    if connection.connect_ex(str(stats)) != 0:
                        return []
                    connection.sendall(b"show servers state web\n")
                    rows = [line.split() for line in reply.read().splitlines()[2:] if line]
                return sorted(row[4] for row in rows if row[5] == "2" and row[4] != "-")
            eventually(lambda: running_servers() == addresses, "HAProxy uses every instance")
            deadline = time.monotonic() + 3  # HAProxy repeats its query every second
            eventually(lambda: running_servers() != addresses or time.monotonic() > deadline, "HAProxy has refreshed its servers")
            self.assertEqual(running_servers(), addresses)
            cluster.ok("deregister", "web", addresses.pop())
            eventually(lambda: running_servers() == addresses, "HAProxy drops the removed instance")


if __name__ == "__main__":
    unittest.main()
