"""The files that scripts/release builds. debian_test.py uses the Debian packages, and fetch_test.py the C++ source."""
import contextlib
import http.server
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import tempfile
import textwrap
import threading
import unittest
import urllib.request
import zipfile

from cluster import BIN, Cluster, Running, eventually, free_ports
from name_server import NameServer
from programs import CHART, program
from release_files import AS_USER, DIST, install_tarball, reject_malformed_options, released, runpath, use_command
from released_image import TREE, unpack_image

WORK = pathlib.Path(tempfile.mkdtemp(prefix="holdfast-release-test."))
Word = str | pathlib.Path
ENTER = 'mount --rbind /dev "$0/dev" && mount --rbind /proc "$0/proc" && exec "$@"'
RUNTIME = ("libstdc++.so.6", "libgcc_s.so.1")
CA_BUNDLES = ("etc/ssl/certs/ca-certificates.crt", "etc/pki/tls/certs/ca-bundle.crt", "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
              "etc/ssl/ca-bundle.pem", "var/lib/ca-certificates/ca-bundle.pem", "etc/pki/tls/cacert.pem", "etc/ssl/cert.pem")


def run(*words: Word, cwd: pathlib.Path = WORK, **variables: str) -> str:
    done = subprocess.run(words, cwd=cwd, env=os.environ | variables, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=600, check=False)
    assert done.returncode == 0, f"{words}: status {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


def setUpModule() -> None:
    unittest.addModuleCleanup(run, "rm", "-rf", "--one-file-system", WORK)


class Checksums(unittest.TestCase):
    def test_every_file_has_a_checksum_and_the_version_in_its_name(self) -> None:
        checked = re.findall(r"(.*): OK", run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=DIST))
        self.assertCountEqual([*checked, "SHA256SUMS"], os.listdir(DIST))
        version = run(BIN / "holdfastd", "--version").split()[-1]
        self.assertEqual([name for name in checked if version not in name], [])


class RuntimeLibraries(unittest.TestCase):
    """The system's libraries may be as new as the compiler's, so these cases check which files are loaded."""

    def assert_programs_load(self, prefix: pathlib.Path) -> None:
        for name in ("holdfastd", "holdfast", "holdfast-bench"):
            loaded = dict(re.findall(r"(\S+) => (.*) \(0x", run("ldd", prefix / "bin" / name, LD_LIBRARY_PATH="")))
            for library in RUNTIME:
                self.assertEqual(pathlib.Path(loaded[library]), prefix / "lib/holdfast" / library)
            self.assertNotIn("", runpath(prefix / "bin" / name).split(":"), "an empty entry is the current directory")

    def test_the_build_directory_has_its_own_copies(self) -> None:
        self.assert_programs_load(BIN.parent)

    def test_an_installation_has_its_own_copies_below_the_prefix(self) -> None:
        prefix = WORK / ("a long prefix " * 15).strip()
        for _ in range(2):  # The second installation overwrites the first.
            run("cmake", "--install", BIN.parent, "--prefix", prefix.name)
            self.assert_programs_load(prefix)
            self.assertEqual({runpath(program) for program in prefix.glob("bin/*")}, {str(prefix / "lib/holdfast")})
        self.assertIn("GCC RUNTIME LIBRARY EXCEPTION", (prefix / "share/doc/holdfast-runtime/copyright").read_text())


class Healthy(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


@unittest.skipUnless(os.geteuid() == 0, "only root can change the root directory")
class EmptyRoot(unittest.TestCase):
    """Runs programs as an unknown user, in a root that contains one artifact and no file of this machine."""

    def setUp(self) -> None:
        self.stack = self.enterContext(contextlib.ExitStack())
        self.dir = pathlib.Path(tempfile.mkdtemp(dir=WORK))
        self.root = self.dir / "root"

    def inside(self, *words: Word, **variables: str) -> list[str]:
        return list(map(str, ["unshare", "--mount", "sh", "-c", ENTER, self.root, "env", "-i", "PATH=/usr/bin",
                              *(f"{name}={value}" for name, value in variables.items()),
                              shutil.which("chroot"), "--userspec=12345:0", self.root, *words]))

    def holdfast(self, *words: Word) -> str:
        return run(*self.inside("holdfast", *words))

    def serve(self, certs: pathlib.Path | None) -> int:
        """Returns: the port of a new HTTP or HTTPS server."""
        server = self.stack.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Healthy))
        if certs:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certs / "cert.pem", certs / "key.pem")
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.stack.callback(server.shutdown)
        return server.server_port

    def start_cluster(self, ca_bundle: str) -> tuple[str, Running]:
        """Starts two members with TLS. One name is in /etc/hosts, and the other in DNS. Returns: an endpoint and its member."""
        names = NameServer(self.stack, self.dir / "names")
        names.records["n2.example"] = ["127.0.0.1"]
        shutil.copy(self.dir / "names/resolv.conf", self.root / "etc")
        (self.root / "etc/hosts").write_text("127.0.0.1 n1.example web.example\n")
        for name in ("n1", "n2", "web"):
            self.holdfast("cert", "member", name, f"{name}.example", "--dir", "/tmp/certs")
        (self.root / ca_bundle).parent.mkdir(parents=True, exist_ok=True)
        with open(self.root / ca_bundle, "a", encoding="ascii") as bundle:
            bundle.write((self.root / "tmp/certs/n1/ca.pem").read_text())

        ports = {name: free_ports(2) for name in ("n1", "n2")}
        peers = ",".join(f"{name}={name}.example:{peer}" for name, (_, peer) in ports.items())
        for name, (client, peer) in ports.items():
            member = Running(self.inside("holdfastd", "--name", name, "--data-dir", f"/tmp/{name}", "--certs", f"/tmp/certs/{name}",
                                         "--listen", f"127.0.0.1:{client}", "--advertise", f"{name}.example:{client}",
                                         "--peer-listen", f"127.0.0.1:{peer}", "--cluster", peers, "--cluster-token", "test"), None)
            self.stack.callback(member.close)
        eventually(lambda: "event=ready" in member.errors() or member.process.poll() is not None, "n2 is ready", 60)
        self.assertIn("event=ready", member.errors())
        return f"n2.example:{ports['n2'][0]}", member

    def assert_checks_run(self, endpoint: str) -> None:
        self.holdfast("cert", "member", "web", "web.example", "--dir", "/tmp/other-ca")
        urls = {"http": f"http://web.example:{self.serve(None)}/",
                "https": f"https://web.example:{self.serve(self.root / 'tmp/certs/web')}/",
                "untrusted": f"https://web.example:{self.serve(self.root / 'tmp/other-ca/web')}/"}
        context = ssl.create_default_context(cafile=self.root / "tmp/certs/n2/ca.pem")
        context.check_hostname = False  # This process cannot resolve the member's name.
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))

        def request(method: str, path: str, body: object = None) -> bytes:
            url = f"https://127.0.0.1:{endpoint.split(':')[1]}{path}"
            with opener.open(urllib.request.Request(url, json.dumps(body).encode() if body else None, method=method), timeout=30) as reply:
                return reply.read()

        def results() -> dict[str, tuple[str, str]]:
            return {name: (check["Status"], check["Output"]) for name, check in json.loads(request("GET", "/v1/agent/checks")).items()}
        checks = [{"CheckID": name, "HTTP": url, "Interval": "1s"} for name, url in urls.items()]
        request("PUT", "/v1/agent/service/register", {"Name": "web", "Checks": checks})
        eventually(lambda: results()["http"][0] == results()["https"][0] == "passing", "the checks pass")
        eventually(lambda: "certificate" in results()["untrusted"][1], "an unknown CA is reported")
        self.assertEqual(results()["untrusted"][0], "critical")
        self.assertTrue(request("GET", "/ui/console.js"))

    def assert_cluster_works(self, ca_bundle: str) -> None:
        reject_malformed_options(self.inside(), self.root, "holdfastd", "holdfast")
        endpoint, member = self.start_cluster(ca_bundle)
        client = ("--endpoints", endpoint, "--tls=required", "--timeout", "60s")
        use_command(self.inside(), "holdfast", *client)
        self.holdfast(*client, "snapshot", "save", "/tmp/backup")
        self.holdfast("snapshot", "show", "/tmp/backup")
        self.assert_checks_run(endpoint)
        self.assertEqual(pathlib.Path(f"/proc/{member.pid}/comm").read_text(), "holdfastd\n")
        member.process.terminate()
        self.assertEqual(member.end(60), 0)

    def assert_licenses(self, licenses: pathlib.Path, libraries: list[pathlib.Path]) -> None:
        self.assertGreater(len(libraries), 20)
        listed = re.findall(r"^([a-z]\S+) \S+=\d", (licenses / "NOTICE").read_text(), re.M)
        for package in listed:
            self.assertEqual((licenses / f"{package}.txt").read_bytes(), pathlib.Path("/usr/share/doc", package, "copyright").read_bytes())
        covered = {pathlib.Path(path).name for path in run("dpkg-query", "--listfiles", *listed).splitlines()}
        self.assertEqual({file.name for file in libraries} - covered, set(RUNTIME))
        for file in libraries:
            if file.name in RUNTIME:
                self.assertEqual(file.read_bytes(), (BIN.parent / "lib/holdfast" / file.name).read_bytes())
        self.assertIn("GCC RUNTIME LIBRARY EXCEPTION", (licenses / "gcc.txt").read_text())
        self.assertLessEqual({"libasio-dev", "libutfcpp-dev"}, set(listed))
        for name in ("LICENSE", "web-console.txt", "common-licenses/GPL-3", "common-licenses/LGPL-2.1"):
            self.assertTrue((licenses / name).read_text())

    def test_the_tarball_runs_a_cluster_with_the_settings_of_another_distribution(self) -> None:
        top = install_tarball(self.root)
        (self.root / "etc/nsswitch.conf").write_text("hosts: resolve\n")
        self.assert_cluster_works("etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem")
        self.assert_licenses(top / "licenses", list(top.glob("lib/*.so.*")))
        self.assertEqual({runpath(file) for file in (*top.glob("bin/*"), top / "lib/holdfastd", top / "lib/libhost_lookup.so")}, {""})

    def test_the_tarball_runs_without_proc_and_explains_a_copied_launcher(self) -> None:
        top = install_tarball(self.root)
        self.assertEqual(run("chroot", self.root, "/usr/bin/holdfastd", "--version"), run(BIN / "holdfastd", "--version"))
        copied = subprocess.run([shutil.copy(top / "bin/holdfastd", self.root / "tmp")], capture_output=True, text=True, check=False)
        self.assertEqual(copied.returncode, 1)
        self.assertIn("link to bin/holdfastd instead of copying it", copied.stderr)

    def start_member(self, *words: Word, **variables: str) -> Running:
        member = Running(self.inside(*words, **variables), None)
        self.stack.callback(member.close)
        eventually(lambda: "event=ready" in member.errors() or member.process.poll() is not None, "the member is ready", 60)
        self.assertIn("event=ready", member.errors())
        return member

    def test_a_link_named_etcd_to_the_tarballs_launcher_reads_etcds_variables(self) -> None:
        launcher = "/" / install_tarball(self.root).relative_to(self.root) / "bin/holdfastd"
        links = {"/absolute/etcd": launcher, "/relative/etcd": f"..{launcher}", "/usr/bin/etcd": "holdfastd",
                 "/chain/etcd": "../usr/bin/etcd"}
        for link, target in links.items():
            (self.root / link[1:]).parent.mkdir(exist_ok=True)
            (self.root / link[1:]).symlink_to(target)
        for path in (*links, "etcd", "./relative/etcd"):
            words = (path, "--print-config")
            without_proc = ("env", "PATH=/usr/bin", "ETCD_NAME=from-etcd", shutil.which("chroot"), self.root, *words)
            for command in (self.inside(*words, ETCD_NAME="from-etcd"), without_proc):
                with self.subTest(path, has_proc=command is not without_proc):
                    self.assertIn("from-etcd", run(*command))

        client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
        member = self.start_member("etcd", ETCD_DATA_DIR="/tmp/from-etcd", ETCD_LISTEN_CLIENT_URLS=client, ETCD_LISTEN_PEER_URLS=peer,
                                   ETCD_ADVERTISE_CLIENT_URLS=client, ETCD_INITIAL_ADVERTISE_PEER_URLS=peer)
        self.holdfast("--endpoints", client, "--timeout", "60s", "put", "color", "blue")
        self.assertTrue((self.root / "tmp/from-etcd/log.db").exists())
        self.assertEqual(pathlib.Path(f"/proc/{member.pid}/comm").read_text(), "etcd\n")

    def assert_server_uses_cas(self, path: str, **variables: str) -> str:
        """Starts a single node with TLS. Returns: its endpoint."""
        client, peer = (f"127.0.0.1:{port}" for port in free_ports(2))
        member = self.start_member("holdfastd", "--name", "n1", "--data-dir", f"/tmp/{client}", "--certs", "/tmp/certs/n1",
                                   "--listen", client, "--peer-listen", peer, **variables)
        self.assertIn(f"SSL_CERT_FILE={path}", pathlib.Path(f"/proc/{member.pid}/environ").read_text().split("\0"))
        return client

    def test_the_tarball_finds_the_ca_bundle_of_each_distribution(self) -> None:
        install_tarball(self.root)
        self.holdfast("cert", "member", "n1", "127.0.0.1", "--dir", "/tmp/certs")
        for name in CA_BUNDLES:
            bundle = self.root / name
            bundle.parent.mkdir(parents=True, exist_ok=True)
            bundle.write_bytes((self.root / "tmp/certs/n1/ca.pem").read_bytes())
            with self.subTest(name), self.stack:
                endpoint = self.assert_server_uses_cas(f"/{name}")
                self.holdfast("--endpoints", endpoint, "--tls=required", "--timeout", "60s", "put", "color", "blue")
            # The next bundle must be found behind a dangling link.
            bundle.unlink()
            bundle.symlink_to("missing")

    def test_the_tarballs_server_prefers_a_variable_that_names_a_ca_bundle(self) -> None:
        install_tarball(self.root)
        self.holdfast("cert", "member", "n1", "127.0.0.1", "--dir", "/tmp/certs")
        (self.root / "etc/ssl").mkdir()
        (self.root / "etc/ssl/cert.pem").symlink_to("/tmp/certs/n1/ca.pem")
        self.assert_server_uses_cas("/tmp/certs/n1/ca.pem", SSL_CERT_FILE="/tmp/certs/n1/ca.pem")
        self.assert_server_uses_cas("/etc/ssl/cert.pem", SSL_CERT_FILE="")

    def test_the_image_runs_a_cluster(self) -> None:
        unpack_image(released("holdfast-image-*.tar"), self.root)
        bundle = "etc/ssl/certs/ca-certificates.crt"
        mozilla = list(pathlib.Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
        self.assertCountEqual(re.findall(r"-+BEGIN[^.]*?END CERTIFICATE-+", (self.root / bundle).read_text()),
                              [file.read_text().strip() for file in mozilla])
        self.assert_cluster_works(bundle)
        self.assertIn("backup", run(*self.inside("/bin/sh", "-c", "tar cf - -C /tmp backup | tar tf -")))  # as kubectl cp does
        self.assert_licenses(self.root / "usr/share/doc/holdfast/licenses",
                             [*self.root.glob("usr/lib/*/*.so*"), self.root / "usr/bin/busybox"])
        self.assertEqual({runpath(file) for file in self.root.glob("usr/bin/holdfast*")}, {"/usr/lib/holdfast"})

    def test_a_container_tool_loads_the_image_and_runs_its_default_command(self) -> None:
        buildah = ("buildah", "--root", self.dir / "images", "--runroot", self.dir / "running", "--storage-driver", "vfs")
        ids = {run(*buildah, "pull", "--quiet", f"{kind}:{released('holdfast-image-*.tar')}") for kind in ("oci-archive", "docker-archive")}
        self.assertEqual(len(ids), 1)
        name = "holdfast:" + run(BIN / "holdfastd", "--version").split()[-1]
        config = json.loads(run(*buildah, "inspect", "--type", "image", name))["OCIv1"]["config"]
        container = run(*buildah, "from", "--pull=never", name).strip()
        script = '"$@" & holdfast --timeout 60s put user $(id -un) >&2; holdfast get user; kill $!; wait $!'
        printed = run("unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", *buildah, "run", "--isolation", "chroot",
                      container, "sh", "-c", script, "sh", *config["Entrypoint"], *config["Cmd"])
        self.assertEqual(printed, "holdfast\n")


class Containerd(unittest.TestCase):
    def setUp(self) -> None:
        self.archive = released("holdfast-image-*.tar")
        # The kubelet's name for the chart's default image, holdfast:VERSION.
        self.name = "docker.io/library/holdfast:" + run(BIN / "holdfastd", "--version").split()[-1]

    def test_the_image_has_a_complete_name(self) -> None:
        [manifest] = json.loads(run("tar", "-xOf", self.archive, "index.json"))["manifests"]
        self.assertEqual(manifest["annotations"]["io.containerd.image.name"], self.name)

    # scripts/deps does not install containerd, because Debian's package would replace the one that Docker's packages need.
    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("containerd") and shutil.which("ctr"), "needs root and containerd")
    def test_containerd_imports_the_image_under_that_name(self) -> None:
        directory = pathlib.Path(tempfile.mkdtemp(dir=WORK))
        socket = directory / "socket"
        # These plugins would create directories or load kernel modules on the host.
        plugins = [f"io.containerd.{name}" for name in ("grpc.v1.cri", "internal.v1.opt", "snapshotter.v1.aufs")]
        (directory / "config.toml").write_text(f"version = 2\ndisabled_plugins = {json.dumps(plugins)}\n")
        daemon = Running(["containerd", "--config", directory / "config.toml", "--root", directory / "root", "--state", directory / "state",
                          "--address", socket], None)
        self.addCleanup(daemon.close)
        eventually(lambda: socket.exists() or daemon.process.poll() is not None, "containerd listens", 60)
        self.assertIsNone(daemon.process.poll(), daemon.errors())
        images = ("ctr", "--address", socket, "--namespace", "k8s.io", "images")
        run(*images, "import", "--snapshotter", "native", self.archive)
        self.assertEqual(run(*images, "list", "--quiet").split(), [self.name])


class Chart(unittest.TestCase):
    def test_helm_renders_the_same_objects_as_from_the_source(self) -> None:
        def render(chart: pathlib.Path) -> str:
            # The chart generates a random secret.
            return re.sub(r"(?ms)^kind: Secret$.*?^---$", "", run(program("helm"), "template", "holdfast", chart))
        packaged = released("holdfast-chart-*.tgz")
        self.assertIn("kind: StatefulSet", render(packaged))
        self.assertEqual(render(packaged), render(CHART))
        run(program("helm"), "lint", "--strict", packaged)


class Sdks(unittest.TestCase):
    """An ordinary user installs each SDK in a new project, as docs/start/installing.md describes.

    Each program registers a service, writes a key under a lock, and prints the resolved port and the watched value.
    """

    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(members=1))
        self.project = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="holdfast-project.")))
        self.project.chmod(0o777)

    def download(self, pattern: str) -> pathlib.Path:
        return pathlib.Path(shutil.copy(released(pattern), self.project))

    def run_in_project(self, *words: Word, **variables: str) -> str:
        return run(*AS_USER, "env", "-i", f"PATH={os.environ['PATH']}", f"HOME={self.project}",
                   f"HOLDFAST_ENDPOINTS={self.cluster.endpoints}", "HOLDFAST_TIMEOUT=60s",
                   *(f"{name}={value}" for name, value in variables.items()), *words, cwd=self.project)

    def assert_works(self, output: str, license_text: bytes) -> None:
        self.assertEqual(output, "8081 blue\n")
        self.assertEqual(license_text, (TREE / "LICENSE").read_bytes())

    def test_python(self) -> None:
        # The python3 in PATH may be a version manager's script, which the user cannot read.
        python = pathlib.Path(run("python3", "-c", "import sys; print(sys.executable)").strip()).resolve()
        run(python, "-m", "pip", "install", "--no-compile", "--target", self.project, self.download("*.whl"))
        output = self.run_in_project(python, "-c", textwrap.dedent("""
            import holdfast
            with holdfast.Client() as client, client.watch("color") as watch:
                with client.register("web", id="web-1", address="127.0.0.1", port=8081), client.lock("deploy") as lock:
                    lock.transact([holdfast.Put("color", "blue")])
                    print(client.resolver("web").pick().port, watch.next().changes[0].entry.text)"""))
        self.assert_works(output, next(self.project.glob("*.dist-info/**/LICENSE")).read_bytes())

    def test_npm(self) -> None:
        self.run_in_project("sh", "-c", "echo {} >package.json")
        self.run_in_project("npm", "install", "--offline", "--no-audit", "--no-update-notifier", self.download("holdfast-[0-9]*.tgz"))
        output = self.run_in_project("node", "--input-type=module", "--eval", """
            import { Client } from "holdfast";
            const client = new Client();
            const watch = await client.watch("color");
            await client.register("web", { id: "web-1", address: "127.0.0.1", port: 8081 });
            await client.withLock("deploy", () => client.put("color", "blue"));
            for await (const { changes } of watch) {
              console.log((await client.resolver("web")).pick().port, changes[0].entry.text);
              break;
            }
            await client.close();""")
        self.assert_works(output, (self.project / "node_modules/holdfast/LICENSE").read_bytes())

    def test_java(self) -> None:
        jar = self.download("holdfast-client-*[0-9].jar")
        (self.project / "Main.java").write_text("""
            import holdfast.*;
            class Main {
              public static void main(String[] arguments) throws Exception {
                try (var client = HoldfastClient.connect(arguments[0]); var watch = client.watch("color")) {
                  var lock = client.lock("deploy");
                  client.register("web", Instance.of("web-1", "127.0.0.1", 8081));
                  lock.transact(Transaction.of(Step.put("color", "blue")));
                  int port = client.resolver("web").pick().orElseThrow().port();
                  System.out.println(port + " " + watch.take().changes().get(0).entry().text());
                }
              }
            }""")
        run("mvn", "--batch-mode", "--quiet", "--file", self.download("holdfast-client-*.pom"), "-DincludeScope=runtime",
            f"-DoutputDirectory={self.project}", "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies")
        output = self.run_in_project("java", "-XX:TieredStopAtLevel=1", "-cp", "*", "Main.java", self.cluster.endpoints)
        with zipfile.ZipFile(jar) as classes, zipfile.ZipFile(released("holdfast-client-*-sources.jar")) as sources:
            self.assert_works(output, classes.read("META-INF/LICENSE"))
            self.assertEqual(classes.read("META-INF/maven/holdfast/holdfast-client/pom.xml"),
                             released("holdfast-client-*.pom").read_bytes())
            self.assertIn("holdfast/HoldfastClient.java", sources.namelist())
            self.assertEqual(sources.read("META-INF/LICENSE"), classes.read("META-INF/LICENSE"))

    def test_spring(self) -> None:
        with zipfile.ZipFile(released("holdfast-spring-boot-starter-*[0-9].jar")) as classes:
            self.assertLessEqual({"META-INF/LICENSE", "META-INF/spring.factories", "META-INF/spring-configuration-metadata.json",
                                  "holdfast/spring/Locked.class"}, set(classes.namelist()))

    def test_the_jars_have_the_javadoc_that_maven_central_requires(self) -> None:
        for artifact, page in (("client", "/HoldfastClient.html"), ("spring-boot-starter", "/Locked.html")):
            with zipfile.ZipFile(released(f"holdfast-{artifact}-*-javadoc.jar")) as pages:
                self.assertTrue(any(name.endswith(page) for name in pages.namelist()), artifact)

    def test_go(self) -> None:
        self.run_in_project("tar", "-xf", self.download("holdfast-go-*.tar.gz"))
        [module] = filter(pathlib.Path.is_dir, self.project.iterdir())
        (self.project / "main.go").write_text("""package main
            import ("context"; "fmt"; "holdfast")
            func must[T any](result T, err error) T {
                if err != nil { panic(err) }
                return result
            }
            func main() {
                ctx, client := context.Background(), must(holdfast.New(holdfast.Options{}))
                defer client.Close()
                watch := must(client.Watch(ctx, holdfast.Key("color"), 0))
                instance := holdfast.Instance{ID: "web-1", Address: "127.0.0.1", Port: 8081}
                must(client.Register(ctx, "web", instance, holdfast.RegisterOptions{}))
                lock := must(client.Lock(ctx, "deploy"))
                must(client.Put(lock.Context(), "color", "blue"))
                fmt.Println(must(must(client.Resolver(ctx, "web")).Pick()).Port, must(watch.Next(ctx)).Changes[0].Value)
            }""")
        self.run_in_project("go", "mod", "init", "app")
        self.run_in_project("go", "mod", "edit", "-require=holdfast@v0.0.0", f"-replace=holdfast=./{module.name}")
        self.assert_works(self.run_in_project("go", "run", ".", GOPROXY="off"), (module / "LICENSE").read_bytes())
