"""SRV discovery as in a Kubernetes pod: through /etc/resolv.conf and a real DNS server, with host names as targets.

The test runs in private network and mount namespaces, which keep every query on this machine."""
import contextlib
import subprocess
import unittest

from discovering import Discovering
from dns_clients_test import NEW_NETWORK, find_program
from proxies import start_program
from small_disk import LIBC, take_own_mounts

# Long enough that three SRV records exceed the 512 bytes of a plain UDP response.
DOMAIN = f"{'s' * 63}.{'n' * 63}.svc.cluster.test"
SYSTEM_FILES = {
    "resolv.conf": "search default.svc.cluster.test svc.cluster.test\nnameserver 127.0.0.1\noptions ndots:5\n",
    "nsswitch.conf": "hosts: files dns\n",
}


class SystemResolver(unittest.TestCase):
    def test_members_with_wildcard_addresses_bootstrap_from_a_response_that_needs_tcp(self):
        if not find_program("dnsmasq"):
            self.skipTest("dnsmasq is not installed; run scripts/deps --tests")
        if not take_own_mounts() or LIBC.unshare(NEW_NETWORK) != 0:
            self.skipTest("this system does not allow private namespaces")
        subprocess.run([find_program("ip"), "link", "set", "lo", "up"], check=True)
        names = ["n1", "n2", "n3"]
        with Discovering("--discovery-srv", DOMAIN, "--discovery-size", 3) as cluster, contextlib.ExitStack() as stack:
            for file, text in SYSTEM_FILES.items():
                (cluster.dir / file).write_text(text, encoding="ascii")
                subprocess.run(["mount", "--no-mtab", "--bind", cluster.dir / file, f"/etc/{file}"], check=True)
            records = []
            for name in names:
                records += [f"--srv-host=_holdfast-peer._tcp.{DOMAIN},{name}.{DOMAIN},{cluster.peer_ports[name]}",
                            f"--host-record={name}.{DOMAIN},127.0.0.1"]
                cluster.start(name, "--peer-listen", f"0.0.0.0:{cluster.peer_ports[name]}")
            cluster.await_log("n1", "event=discovery_unavailable")

            start_program(stack, find_program("dnsmasq"), "--no-daemon", "--no-resolv", "--no-hosts", "--conf-file=/dev/null",
                          "--local=/test/",
                          "--listen-address=127.0.0.1", "--bind-interfaces", "--edns-packet-max=512", *records)
            for name in names:
                cluster.await_ready(name)
            self.assertEqual(cluster.member_names("n1"), names)
            self.assertIn(f"n2=n2.{DOMAIN}:{cluster.peer_ports['n2']}", cluster.log("n1"))
