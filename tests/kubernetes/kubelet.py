"""A stand-in for the scheduler, the kubelet, the volume provisioner and the DNS of one Kubernetes namespace.

A container is a process of the programs under test. Each pod gets a new address, which replaces 0.0.0.0 in the arguments.
Each volume is a directory, which replaces the mount path in the arguments.
"""
import base64
import contextlib
import http.client
import itertools
import os
import pathlib
import re
import subprocess
import tempfile
import threading
import time
import traceback

from cluster import BIN
from control_plane import NETWORK, ApiError

NODE = "node"
POLL_SECONDS = 0.2
READY_POLL_SECONDS = 1.0
# A real kubelet updates mounted files after up to a minute, at a different time in each pod.
VOLUME_SYNC_SECONDS = 3.0
ADDRESSES = (f"{NETWORK}.{number // 200 + 1}.{number % 200 + 1}" for number in itertools.count())
# The C library returns all addresses of a name in /etc/hosts only with RESOLV_MULTI.
ENVIRONMENT = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")} | {"RESOLV_MULTI": "on"}
HOSTS_BYTES = 4096


def expand(text, variables):
    return re.sub(r"\$\((\w+)\)", lambda match: variables.get(match[1], match[0]), text)


def project_files(directory, files, mode):
    """Replaces the files atomically through the link ..data, as the kubelet does."""
    if all((directory / name).exists() and (directory / name).read_bytes() == content for name, content in files.items()):
        return
    version = pathlib.Path(tempfile.mkdtemp(prefix="..", dir=directory))
    for name, content in files.items():
        (version / name).write_bytes(content)
        (version / name).chmod(mode)
        if not (directory / name).is_symlink():
            (directory / name).symlink_to(f"..data/{name}")
    (directory / "..new").symlink_to(version.name)
    (directory / "..new").replace(directory / "..data")


class Pod(threading.Thread):
    """Runs the containers of one pod in order, and reports the pod's status until the pod is deleted."""

    def __init__(self, kubelet, manifest, claims):
        super().__init__(name=manifest["metadata"]["name"])
        self.kubelet, self.api, self.spec, self.uid = kubelet, kubelet.api, manifest["spec"], manifest["metadata"]["uid"]
        self.path = f"{kubelet.path}/pods/{self.name}"
        self.address = next(ADDRESSES)
        self.log_path = kubelet.dir / f"{self.name}-{self.address}.log"
        self.volumes = {volume["name"]: claims.get(volume["name"]) or pathlib.Path(tempfile.mkdtemp(dir=kubelet.dir))
                        for volume in self.spec["volumes"]}
        self.is_deleted = threading.Event()
        self.is_killed = False
        self.process = None
        self.reported = None

    def run(self):
        with self.kubelet.recording_errors():
            try:
                self.run_containers()
                self.is_deleted.wait()
                self.update("DELETE", "", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})
            finally:
                if self.process:
                    self.process.kill()
                    self.process.wait()

    def update(self, method, subresource, body):
        try:
            self.api.request(method, self.path + subresource, body)
        except ApiError as error:
            # The API server deletes a finished pod without waiting for the kubelet, and a new pod may have the same name.
            current = self.api.get(self.path)
            if current and current["metadata"]["uid"] == self.uid and not self.kubelet.is_stopping.is_set():
                raise error

    def report(self, phase, is_ready=False):
        if self.reported != (phase, is_ready):
            self.reported = (phase, is_ready)
            ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
            status = {"phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}], "conditions": [ready]}
            self.update("PATCH", "/status", {"metadata": {"uid": self.uid}, "status": status})

    def run_containers(self):
        while not self.sync_volumes():
            if self.is_deleted.wait(POLL_SECONDS):
                return
        main, = self.spec["containers"]
        for container in [*self.spec.get("initContainers", []), main]:
            self.report("Running" if container is main else "Pending")
            status = self.run_container(container)
            if self.spec["restartPolicy"] == "Always" and container is main:
                # A real kubelet would restart the container. No member has a reason to exit.
                assert self.is_killed or (self.is_deleted.is_set() and status == 0), f"{self.name} exited with status {status}"
                self.report("Running")
                return
            if status != 0:
                self.report("Failed")
                return
        self.report("Succeeded")

    def sync_volumes(self):
        """Returns: False if a ConfigMap or Secret is missing."""
        for volume in self.spec["volumes"]:
            if source := volume.get("configMap"):
                found, decode = self.api.get(f"{self.kubelet.path}/configmaps/{source['name']}"), str.encode
            elif source := volume.get("secret"):
                found, decode = self.api.get(f"{self.kubelet.path}/secrets/{source['secretName']}"), base64.b64decode
            else:
                continue
            if not found:
                return False
            items = source.get("items") or [{"key": key, "path": key} for key in found["data"]]
            files = {item["path"]: decode(found["data"][item["key"]]) for item in items}
            project_files(self.volumes[volume["name"]], files, source["defaultMode"])
        return True

    def command_line(self, container, variables):
        mounts = {mount["mountPath"]: self.volumes[mount["name"]] for mount in container.get("volumeMounts", [])}

        def translate(argument):
            option, separator, value = expand(argument, variables).partition("=")
            if value.startswith("/"):
                # The image contains no other files for the programs, and its file system is read-only.
                mount = next((path for path in mounts if pathlib.Path(value).is_relative_to(path)), None)
                assert mount, f"{self.name}: {argument} is not on a volume"
                value = str(mounts[mount] / pathlib.Path(value).relative_to(mount))
            return option + separator + value.replace("0.0.0.0", self.address)
        name, = container["command"]
        return [BIN / name, *map(translate, container["args"])]

    def run_container(self, container):
        """Returns: the exit status."""
        fields = {"metadata.name": self.name}
        variables = {entry["name"]: entry["value"] if "value" in entry else fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
                     for entry in container.get("env", [])}
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(self.command_line(container, variables), env=ENVIRONMENT | variables, cwd=self.kubelet.dir,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        synced, is_ready = time.monotonic(), False
        while self.process.poll() is None:
            if self.is_deleted.wait(READY_POLL_SECONDS if is_ready else POLL_SECONDS):
                self.process.terminate()
                return self.process.wait(self.spec["terminationGracePeriodSeconds"])
            if time.monotonic() - synced > VOLUME_SYNC_SECONDS:
                self.sync_volumes()
                synced = time.monotonic()
            if "readinessProbe" in container:
                is_ready = self.probe(container, "readinessProbe") == 200
                self.report("Running", is_ready)
                for kind in () if is_ready else ("startupProbe", "livenessProbe"):
                    assert self.probe(container, kind) in (200, None), f"{self.name} would be restarted by its {kind}"
        return self.process.returncode

    def probe(self, container, kind):
        """Returns: the HTTP status, or None without a response."""
        probe = container[kind]
        port = next(port["containerPort"] for port in container["ports"] if port["name"] == probe["httpGet"]["port"])
        with contextlib.closing(http.client.HTTPConnection(self.address, port, timeout=probe["timeoutSeconds"])) as connection:
            try:
                connection.request("GET", probe["httpGet"]["path"])
                return connection.getresponse().status
            except (OSError, http.client.HTTPException):
                return None

    def kill(self):
        """Simulates the failure of the pod's machine. The pod stays unready until it is deleted."""
        self.is_killed = True
        self.process.kill()


class Kubelet(threading.Thread):
    def __init__(self, api, namespace):
        super().__init__(name="kubelet")
        self.api, self.namespace, self.path = api, namespace, f"/api/v1/namespaces/{namespace}"
        self.dir = api.dir / namespace
        self.dir.mkdir()
        self.pods = []  # every pod that was ever bound, oldest first
        self.unschedulable = set()  # the names of pods that must stay pending
        self.errors = []
        self.is_stopping = threading.Event()
        if not api.get(f"/api/v1/nodes/{NODE}"):
            api.request("POST", "/api/v1/nodes", {"metadata": {"name": NODE}})

    @contextlib.contextmanager
    def recording_errors(self):
        try:
            yield
        except Exception:
            self.errors.append(traceback.format_exc())
        finally:
            self.api.disconnect()

    def run(self):
        with self.recording_errors():
            while not self.is_stopping.wait(POLL_SECONDS):
                self.sync_pods()
                self.publish_names()

    def stop(self):
        self.is_stopping.set()
        self.join()
        for pod in self.pods:
            if pod.process:
                pod.kill()
            pod.is_deleted.set()
        for pod in self.pods:
            pod.join()

    def pod(self, name):
        """Returns: the newest pod with this name."""
        return next(pod for pod in reversed(self.pods) if pod.name == name)

    def claim_directory(self, name):
        """Returns: the claim's volume, or None if the claim is missing or being deleted. A recreated claim has an empty volume."""
        claim = self.api.get(f"{self.path}/persistentvolumeclaims/{name}")
        if not claim or "deletionTimestamp" in claim["metadata"]:
            return None
        directory = self.dir / claim["metadata"]["uid"]
        directory.mkdir(exist_ok=True)
        return directory

    def sync_pods(self):
        manifests = [pod for pod in self.api.get(f"{self.path}/pods")["items"] if "deletionTimestamp" not in pod["metadata"]]
        wanted = {manifest["metadata"]["uid"] for manifest in manifests}
        for pod in self.pods:
            if pod.uid not in wanted:
                pod.is_deleted.set()
        for manifest in manifests:
            if "nodeName" not in manifest["spec"] and manifest["metadata"]["name"] not in self.unschedulable:
                self.schedule(manifest)

    def schedule(self, manifest):
        claims = {volume["name"]: self.claim_directory(volume["persistentVolumeClaim"]["claimName"])
                  for volume in manifest["spec"]["volumes"] if "persistentVolumeClaim" in volume}
        if not all(claims.values()):
            return
        identity = {field: manifest["metadata"][field] for field in ("name", "uid")}
        try:
            self.api.request("POST", f"{self.path}/pods/{identity['name']}/binding", {"metadata": identity, "target": {"name": NODE}})
        except ApiError as error:
            if error.status in (404, 409):  # The pod was deleted in the meantime.
                return
            raise
        pod = Pod(self, manifest, claims)
        pod.start()
        self.pods.append(pod)

    def publish_names(self):
        """Writes the records that the cluster's DNS would serve. Without kube-proxy, every Service resolves like a headless Service."""
        lines = ["127.0.0.1 localhost"]
        for group in self.api.get(f"/apis/discovery.k8s.io/v1/namespaces/{self.namespace}/endpointslices")["items"]:
            service = f"{group['metadata']['labels']['kubernetes.io/service-name']}.{self.namespace}.svc.cluster.local"
            for endpoint in group["endpoints"] or []:
                if endpoint["conditions"]["ready"]:
                    names = [service, f"{endpoint['hostname']}.{service}"] if "hostname" in endpoint else [service]
                    lines += [f"{endpoint['addresses'][0]} {name}" for name in names]
        # The file is a mount point and cannot be replaced. One write of a constant size never exposes an empty file.
        content = "\n".join(sorted(lines)).encode().ljust(HOSTS_BYTES, b"\n")
        if content != self.api.hosts.read_bytes():
            with open(self.api.hosts, "r+b", buffering=0) as hosts:
                hosts.write(content)
