"""etcd as kubeadm sets it up, and a kube-apiserver that uses it. kubeadm only writes files into the site's directory."""
import json
import re
import shutil
import ssl
import sys
import urllib.request
from typing import Any

from cluster import free_ports
from migration_page import DEADLINE, MEMBERS, Site
from servers import TREE

sys.path.append(str(TREE / "tests/kubernetes"))

from programs import program  # noqa: E402

# kubeadm rejects loopback addresses. Its flags get loopback ports afterwards, and its certificates are also valid for 127.0.0.1.
NODE_ADDRESS = "192.0.2.1"
# With an exact version, kubeadm needs no network. For 1.34, it would write a flag that only etcd 3.6 accepts.
CONFIGURATION = """\
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {{advertiseAddress: {address}}}
nodeRegistration: {{name: {name}, criSocket: "unix://{dir}/no-runtime"}}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.33.0
encryptionAlgorithm: ECDSA-P256
certificatesDir: {dir}/pki
etcd: {{local: {{dataDir: {dir}/etcd}}}}
"""
TOKEN = "admin-token"


def node_flags(site: Site, name: str) -> str:
    """Creates the node's certificates. Returns: the flags in the node's etcd.yaml."""
    folder = site.dir / name
    (folder / "kubeadm.yaml").write_text(CONFIGURATION.format(address=NODE_ADDRESS, name=name, dir=folder))
    if name != "n1":
        (folder / "pki/etcd").mkdir(parents=True)
        for file in ("ca.crt", "ca.key"):
            shutil.copy(site.dir / "n1/pki/etcd" / file, folder / "pki/etcd")
    for phase in ("certs all", "etcd local --dry-run"):
        site.ok(f"{program('kubeadm')} init phase {phase} --config {folder}/kubeadm.yaml",
                KUBEADM_INIT_DRYRUN_DIR=str(folder / "manifests"))
    flags = " ".join(re.findall(r"^    - (--.*)", (folder / "manifests/etcd.yaml").read_text(), re.M))
    flags = re.sub(r"(127\.0\.0\.1|192\.0\.2\.1):(\d+)",
                   lambda found: site.address(f"{name}.{'example' if found[1] == NODE_ADDRESS else 'local'}:{found[2]}"), flags)
    if name == "n1":
        return flags
    # `kubeadm join` lists the members that exist at that time.
    joined = site.member_list(MEMBERS[:MEMBERS.index(name) + 1])
    return re.sub(r"--initial-cluster=\S+", f"--initial-cluster={joined} --initial-cluster-state=existing", flags)


def start_etcd(site: Site, more_flags: str = "") -> None:
    for name, shell in site.shells.items():
        shell["FLAGS"] = f"{node_flags(site, name)} {more_flags}"
    for name, shell in site.shells.items():
        site.start(name, f"etcd $FLAGS --initial-cluster={site.member_list()} --initial-cluster-state=new", shell)
    ca, certificate, key = (str(site.dir / "n1/pki/etcd" / file) for file in ("ca.crt", "healthcheck-client.crt", "healthcheck-client.key"))
    site.clients.update(ETCDCTL_CACERT=ca, ETCDCTL_CERT=certificate, ETCDCTL_KEY=key,
                        HOLDFAST_CA=ca, HOLDFAST_CERT=certificate, HOLDFAST_KEY=key)
    site.await_members()


class ApiServer:
    def __init__(self, site: Site) -> None:
        self.site = site
        self.port = free_ports(1)[0]
        self.pki = site.dir / "n1/pki"
        tls = ssl.create_default_context(cafile=self.pki / "ca.crt")
        tls.check_hostname = False  # The certificate is for the node's address.
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
        (site.dir / "tokens.csv").write_text(f"{TOKEN},admin,admin,system:masters\n")

    def start(self) -> None:
        pki = self.pki
        self.site.start("kube-apiserver", " ".join([
            program("kube-apiserver"), f"--etcd-servers={','.join(map(self.site.url, MEMBERS))}", f"--etcd-cafile={pki}/etcd/ca.crt",
            f"--etcd-certfile={pki}/apiserver-etcd-client.crt --etcd-keyfile={pki}/apiserver-etcd-client.key",
            f"--bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port={self.port} --endpoint-reconciler-type=none",
            f"--tls-cert-file={pki}/apiserver.crt --tls-private-key-file={pki}/apiserver.key --token-auth-file=tokens.csv",
            f"--service-account-key-file={pki}/sa.pub --service-account-signing-key-file={pki}/sa.key",
            "--service-account-issuer=https://127.0.0.1 --service-cluster-ip-range=10.96.0.0/24 --enable-priority-and-fairness=false"]),
            self.site.shells["n1"])
        self.site.await_condition(self.is_ready, "the API server is ready")

    def stop(self) -> None:
        self.site.processes["kube-apiserver"].kill()
        self.site.stop("kube-apiserver")

    def is_ready(self) -> bool:
        try:
            for path in ("/readyz", "/api/v1/namespaces/default"):
                self.open("GET", path).close()
        except OSError:
            return False
        return True

    def open(self, method: str, path: str, body: Any = None) -> Any:
        headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
        request = urllib.request.Request(f"https://127.0.0.1:{self.port}{path}", body and json.dumps(body).encode(), headers, method=method)
        return self.opener.open(request, timeout=DEADLINE)

    def request(self, method: str, path: str, body: Any = None) -> Any:
        with self.open(method, path, body) as response:
            return json.load(response)
