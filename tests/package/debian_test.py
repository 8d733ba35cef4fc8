"""The Debian packages in an empty root under a real systemd, and the container's image."""
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tarfile
import tempfile
import unittest

from cluster import Cluster, Running, eventually, free_ports
from release_files import DIST, install_tarball, reject_malformed_options, released, runpath, use_command
from released_image import unpack_image

TREE = pathlib.Path(__file__).resolve().parents[2]
WORK = pathlib.Path(tempfile.mkdtemp(prefix="holdfast-packages."))
PACKAGES = WORK / "packages"


def run(*words):
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, f"{words}: status {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


def unpack(name):
    [package] = PACKAGES.glob(f"{name}_*.deb")
    run("dpkg-deb", "--extract", package, WORK / name)
    return WORK / name


def setUpModule():
    unittest.addModuleCleanup(run, "rm", "-rf", "--one-file-system", WORK)
    WORK.chmod(0o755)
    shutil.copytree(DIST, PACKAGES, copy_function=shutil.copyfile)
    PACKAGES.chmod(0o755)


class Lintian(unittest.TestCase):
    def test_it_finds_no_error(self):
        packages = sorted(PACKAGES.glob("*.deb"))
        self.assertEqual([path.name.split("_")[0] for path in packages], ["holdfast-runtime", "holdfast-server", "holdfast-static", "holdfast", "libholdfast-dev"])
        run("lintian", "--allow-root", "--fail-on", "error", *packages)


class Contents(unittest.TestCase):
    def test_the_configuration_file_never_changes(self):
        """A change makes dpkg prompt every operator who has edited the file. Put new options into the example instead."""
        root = unpack("holdfast-server")
        self.assertEqual(hashlib.sha256((root / "etc/holdfast.toml").read_bytes()).hexdigest()[:16], "70e6c0a2008c24cc")
        self.assertIn("#hold-feature-level", (root / "usr/share/doc/holdfast-server/examples/holdfast.toml").read_text())

    def test_the_server_includes_the_licences_of_the_console(self):
        text = (unpack("holdfast-server") / "usr/share/doc/holdfast-server/copyright").read_text()
        self.assertIn("The Holdfast authors", text)
        libraries = json.loads((TREE / "console/package.json").read_text())["dependencies"].keys() - {"esbuild"}
        self.assertEqual(set(re.findall(r"^== (\S+) ", text, re.M)), libraries)

    def test_the_runtime_has_the_stripped_libraries_and_their_licence(self):
        root = unpack("holdfast-runtime")
        libraries = sorted(root.glob("usr/lib/holdfast/*"))
        self.assertEqual([library.name for library in libraries], ["libgcc_s.so.1", "libstdc++.so.6"])
        for library in libraries:
            self.assertEqual(runpath(library), "")
            self.assertNotRegex(run("readelf", "--sections", "--wide", library), r"\.symtab|\.debug_info")
        self.assertRegex((root / "usr/share/doc/holdfast-runtime/copyright").read_text(),
                         r"(?s)this compiler:\s+[^\n]* \d+\.\d+.*ftp\.gnu\.org.*GCC RUNTIME LIBRARY EXCEPTION")

    def test_the_programs_depend_on_the_runtime_and_search_only_its_directory(self):
        for name in ("holdfast-server", "holdfast"):
            self.assertIn("holdfast-runtime (>= ", run("dpkg-deb", "--field", *PACKAGES.glob(f"{name}_*.deb"), "Depends"))
            self.assertEqual({runpath(program) for program in unpack(name).glob("usr/bin/*")}, {"/usr/lib/holdfast"})

    def test_every_user_can_read_the_files(self):
        for package in PACKAGES.glob("*.deb"):
            self.assertNotRegex(run("dpkg-deb", "--contents", package), r"(?m)^.{7}-")

    def test_every_package_includes_the_manual(self):
        for name in ("holdfast-server", "holdfast", "holdfast-static", "libholdfast-dev"):
            manual = unpack(name) / "usr/share/doc" / name
            guides = [TREE / "client" / sdk / "README.md" for sdk in ("cpp", "go", "java", "js", "python")]
            for page in [TREE / "README.md", *guides, *TREE.glob("docs/**/*.md"), *TREE.glob("docs/*.yml"), *TREE.glob("docs/*.json")]:
                self.assertTrue((manual / page.relative_to(TREE)).exists(), page)


class StaticCommand(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.files = unpack("holdfast-static")
        cls.program = cls.files / "usr/bin/holdfast-static"

    def test_it_needs_only_the_c_library(self):
        needed = re.findall(r"\(NEEDED\).*\[(.*)\]", run("readelf", "--dynamic", self.program))
        self.assertEqual({name for name in needed if not name.startswith("ld-linux")}, {"libc.so.6", "libm.so.6"})
        self.assertEqual(runpath(self.program), "")
        self.assertRegex(run("dpkg-deb", "--field", *PACKAGES.glob("holdfast-static_*.deb"), "Depends"), r"^libc6 [^,]*$")

    def test_it_includes_the_licences_of_its_libraries(self):
        text = (self.files / "usr/share/doc/holdfast-static/copyright").read_text()
        self.assertIn("The Holdfast authors", text)
        for package in ("libcapnp-dev", "libssl-dev", "libsqlite3-dev", "libtomlplusplus-dev", "libyaml-dev", "libcli11-dev",
                        "libnghttp2-dev", "libutfcpp-dev", "nlohmann-json3-dev"):
            self.assertIn(f"\n== {package} ", text)
            self.assertIn(pathlib.Path("/usr/share/doc", package, "copyright").read_text(), text)
        self.assertIn("GCC Runtime Library Exception", text)

    @unittest.skipUnless(os.geteuid() == 0, "only root can change the root directory")
    def test_it_uses_tls_and_host_names_in_a_root_with_only_the_c_library(self):
        root = WORK / "glibc"
        (root / "etc").mkdir(parents=True)
        run("cp", "--parents", *re.findall(r"/\S*/(?:ld-linux\S*|lib[cm]\.so\.6)", run("ldd", self.program)), root)
        shutil.copy(self.program, root / "holdfast")
        (root / "etc/hosts").write_text("127.0.0.1 n1.example\n")

        def holdfast(*words, variables=()):
            return run("env", "-i", *variables, shutil.which("chroot"), root, "/holdfast", *words)
        holdfast("cert", "member", "n1", "n1.example", "--dir", "/certs")
        holdfast("cert", "client", "app", "--dir", "/certs")
        with Cluster(members=1, options=("--certs", root / "certs/n1")) as cluster:
            endpoint = f"n1.example:{cluster.client_ports['n1']}"
            (root / "client.toml").write_text(f'endpoints = "{endpoint}"\ncerts = "/certs/app"\n')
            run("chmod", "-R", "go+rX", root)
            use_command(["env", "-i", shutil.which("chroot"), "--userspec=12345:0", str(root)], "/holdfast", "--config", "/client.toml")
            self.assertEqual(holdfast("--endpoints", endpoint, "--tls=required", "get", "color", variables=["SSL_CERT_FILE=/certs/app/ca.pem"]), "blue\n")
            holdfast("--config", "/client.toml", "snapshot", "save", "/backup")
            holdfast("snapshot", "show", "/backup")


@unittest.skipUnless(os.geteuid() == 0, "only root can change the root directory")
class Debian13(unittest.TestCase):
    def test_the_static_command_uses_the_server_of_the_tarball(self):
        root = WORK / "debian13"
        install_tarball(root)
        run("mmdebstrap", "--variant=extract", "--skip=check/empty", "--include=base-files,libc6,libstdc++6", "trixie", root)
        shutil.copy(unpack("holdfast-static") / "usr/bin/holdfast-static", root / "usr/bin")
        enter = ["env", "-i", "PATH=/usr/bin", shutil.which("chroot"), "--userspec=12345:0", str(root)]
        reject_malformed_options(enter, root, "holdfastd", "holdfast", "holdfast-static")
        client, peer = (f"127.0.0.1:{port}" for port in free_ports(2))
        member = Running([*enter, "holdfastd", "--data-dir", "/tmp/data", "--listen", client, "--peer-listen", peer], None)
        self.addCleanup(member.close)
        eventually(lambda: "event=ready" in member.errors() or member.process.poll() is not None, "the member is ready", 60)
        self.assertIn("event=ready", member.errors())
        use_command(enter, "holdfast-static", "--endpoints", client, "--timeout", "60s")


@unittest.skipUnless(os.geteuid() == 0, "only root can boot another system")
class EmptyRoot(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = WORK / "root"
        run("mmdebstrap", "--variant=apt", "--dpkgopt=force-unsafe-io", '--aptopt=APT::Install-Recommends "false"', "bookworm", cls.root)
        cls.buildah = ("buildah", "--root", WORK / "images", "--runroot", WORK / "running", "--storage-driver", "vfs")
        base = run(*cls.buildah, "from", "scratch").strip()
        run(*cls.buildah, "add", base, cls.root, "/")
        run(*cls.buildah, "commit", "--rm", base, "base")

    def boot(self):
        """What the packages depend on is fetched first: the system has no network but loopback."""
        shutil.copytree(PACKAGES, self.root / "packages")
        for name in ("hosts", "resolv.conf"):
            shutil.copy(f"/etc/{name}", self.root / "etc")
        nspawn = ("systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--console=pipe", "--directory", self.root)
        run(*nspawn, "sh", "-ec", "apt-get update; apt-get install -y systemd; apt-get install -y --download-only /packages/*.deb python3")
        system = subprocess.Popen([*nspawn, "--private-network", "--boot"], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        self.addCleanup(system.wait, 120)
        self.addCleanup(system.terminate)

        def booted():
            children = pathlib.Path(f"/proc/{system.pid}/task/{system.pid}/children").read_text().split()
            return next((pid for pid in children if os.path.exists(f"/proc/{pid}/root/packages") and os.path.exists(f"/proc/{pid}/root/run/systemd/private")), None)
        self.init = eventually(booted, "systemd runs", 60)
        self.enter = ["nsenter", "--target", self.init, "--mount", "--uts", "--ipc", "--net", "--pid", "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin"]

    def sh(self, script):
        return run(*self.enter, "bash", "-exc", script)

    def sh_as_user(self, script):
        return self.sh(f"setpriv --reuid=nobody --regid=nogroup --clear-groups bash -exc {shlex.quote(script)}")

    def test_the_packages_from_their_installation_to_their_removal(self):
        self.boot()
        self.sh("apt-get install -y /packages/holdfast*.deb; test -z \"$(ls /var/lib/holdfast)\"; systemctl enable --now holdfastd; systemctl reload holdfastd")
        self.assertEqual(self.sh("dpkg --verify holdfast-server | grep /etc || grep -z CORS /proc/$(pgrep holdfastd)/environ"),
                         "HOLDFAST_DEFAULT_CORS=none\0")
        self.assertEqual(self.sh("ps -o user= -C holdfastd"), "holdfast\n")
        self.use_the_runtime()
        listening = [line.split()[1] for line in self.sh("cat /proc/net/tcp*").splitlines() if line.split()[3] == "0A"]
        self.assertEqual(sorted(listening), [f"0100007F:{port:04X}" for port in (2379, 2380)])
        self.sh("holdfast snapshot save /root/backup; systemd-analyze security --offline=true --threshold=20 holdfastd.service")
        self.assertIn("--at-least", run("man", "-l", self.root / "usr/share/man/man1/holdfast-lock.1.gz"))
        for page, package in (("man1/holdfast.1.gz", "holdfast"), ("man8/holdfastd.8.gz", "holdfast-server")):
            self.assertIn(f"/usr/share/doc/{package}/docs/", run("man", "-l", self.root / "usr/share/man" / page))

        self.sh("apt-get install -y /packages/lib*.deb python3")
        self.sh("""python3 -c 'import urllib.request; urllib.request.urlopen("http://127.0.0.1:2379/ui/console.js")'""")
        self.take_the_tour()
        self.use_the_library()
        for archive in sorted(TREE.glob("tests/formats/*/killed.tar.xz")):
            self.upgrade_over(archive)

        self.sh("holdfast put kept yes; apt-get purge -y holdfast-runtime holdfast-server holdfast holdfast-static libholdfast-dev; test ! -e /etc/holdfast.toml; ! pgrep holdfastd")
        self.assertEqual(self.sh("dpkg -i /packages/holdfast*.deb >&2; systemctl start holdfastd; holdfast get kept"), "yes\n")
        self.keep_the_configuration()
        self.switch_to_the_tarball()

    def use_the_runtime(self):
        """The programs load the private libraries, and the system's libraries would not be enough."""
        loaded = re.findall(r"/\S*/lib(?:stdc\+\+|gcc_s)\S*", self.sh("cat /proc/$(pgrep -x holdfastd)/maps"))
        self.assertEqual(set(loaded), {"/usr/lib/holdfast/libstdc++.so.6", "/usr/lib/holdfast/libgcc_s.so.1"})
        reject_malformed_options(self.enter, self.root, "holdfastd", "holdfast", "holdfast-static")
        self.sh("holdfast-bench --help")
        self.assertRegex(self.sh("mv /usr/lib/holdfast /hidden; holdfastd --version 2>&1 || true; mv /hidden /usr/lib/holdfast"),
                         "GLIBCXX_.* not found")

    def use_the_library(self):
        """Debian has no suitable compiler, so this machine's compiler builds with the root's headers and libraries."""
        run("cmake", "-G", "Ninja", "-S", TREE / "tests/package/user", "-B", self.root / "user", f"-DCMAKE_SYSROOT={self.root}",
            "-DCMAKE_FIND_ROOT_PATH_MODE_PACKAGE=ONLY", "-DCMAKE_FIND_ROOT_PATH_MODE_LIBRARY=ONLY", "-DCMAKE_FIND_ROOT_PATH_MODE_INCLUDE=ONLY",
            "-DCMAKE_EXE_LINKER_FLAGS=-Wl,-rpath,/usr/lib/holdfast")
        run("cmake", "--build", self.root / "user")
        run("chmod", "-R", "go+rX", self.root / "user")
        self.assertEqual(self.sh_as_user("/user/user"), "deploy\n")

    def keep_the_configuration(self):
        """Neither an upgrade with the unedited file nor an installation with the operator's file changes that file."""
        packaged = "dpkg-deb --fsys-tarfile /packages/holdfast-server*.deb | tar -xO ./etc/holdfast.toml"
        for before in (f"{packaged} >/expected", f"dpkg --purge holdfast-server; ({packaged}; echo '# edited') >/expected"):
            self.sh(f"""{before}; cp /expected /etc/holdfast.toml
                        dpkg --force-confold -i /packages/holdfast-server*.deb; cmp /expected /etc/holdfast.toml""")

    def switch_to_the_tarball(self):
        """The tarball's server runs in the unit's sandbox, reports its readiness, and opens the package's data."""
        self.sh("""systemctl stop holdfastd; tar -xf /packages/holdfast-[0-9]*-linux-*.tar.gz -C /opt
                   ln -sf /opt/holdfast-*/bin/* /usr/local/bin
                   sed s,/usr/bin/,/usr/local/bin/, /opt/holdfast-*/packaging/holdfastd.service >/etc/systemd/system/holdfastd.service
                   systemctl daemon-reload; systemctl start holdfastd; systemctl reload holdfastd""")
        self.assertEqual(self.sh("/usr/local/bin/holdfast get kept"), "yes\n")
        maps = self.sh("cat /proc/$(pgrep -x holdfastd)/maps")
        self.assertIn("/lib/libssl.so", maps)
        self.assertNotIn(" /usr/lib/", maps)
        reject_malformed_options(self.enter, self.root, "/usr/local/bin/holdfastd", "/usr/local/bin/holdfast")

    def take_the_tour(self):
        shown = ""
        readme = (TREE / "README.md").read_text().replace("\\\n", "")
        for line in re.findall(r"^    (holdfast .*?)(?: +# .*)?$", readme, re.M):
            if line.endswith("&"):
                self.sh_as_user(f"exec >/dev/null 2>&1; {line}")
                eventually(lambda: "web-1" in self.sh("holdfast resolve web --healthy"), "the service passes")
            else:
                shown += self.sh_as_user(f"{line} | head -n 1" if " watch " in line else line)
        self.assertRegex(shown, r"(?s)\nblue\nput app/color = blue.*127.0.0.1:8081.*token \d+.*instance_passing")
        self.sh("kill $(pgrep -x holdfast)")

    def upgrade_over(self, archive):
        """The package's upgrade restarts the member, and keeps its options file."""
        with tarfile.open(archive) as files:
            files.extractall(self.root / "released")
        self.sh("""systemctl stop holdfastd; rm -r /var/lib/holdfast; mv /released/data /var/lib/holdfast; chown -R holdfast: /var/lib/holdfast
                   sed -i /^hold-feature-level/d /etc/holdfast.toml; echo 'hold-feature-level = false' >>/etc/holdfast.toml
                   systemctl start holdfastd; before=$(pgrep -x holdfastd)
                   dpkg -i /packages/holdfast-server*.deb; test $(pgrep -x holdfastd) != $before; grep 'level = false' /etc/holdfast.toml""")
        changes = json.loads((self.root / "released/expected.json").read_text())["changes"]
        found = map(json.loads, self.sh(f"holdfast -o json watch '' --prefix --from-revision 1 | head -n {len(changes)}").splitlines())
        self.assertEqual([{name: one.get(name) for name in expected} for one, expected in zip(found, changes)], changes)

    def test_the_image_runs_a_member_as_a_user_of_its_own(self):
        run(*self.buildah, "build", "--isolation", "chroot", "--pull=never", "--build-arg", "BASE=localhost/base", "-t", "holdfast",
            "-f", TREE / "packaging/Containerfile", PACKAGES)
        config = json.loads(run(*self.buildah, "inspect", "--type", "image", "holdfast"))["OCIv1"]["config"]
        expected = unpack_image(released("holdfast-image-*.tar"), WORK / "released-image").config
        self.assertEqual(config | {"Labels": None}, expected | {"Labels": None})
        container = run(*self.buildah, "from", "--pull=never", "localhost/holdfast").strip()
        script = shlex.join(config["Entrypoint"] + config["Cmd"]) + " & holdfast put user $(id -u) >&2; holdfast get user; kill $!; wait $!"
        said = run("unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", *self.buildah, "run", "--isolation", "chroot", container, "sh", "-c", script)
        self.assertEqual(said, "2379\n")
        files = pathlib.Path(run(*self.buildah, "mount", container).strip())
        reject_malformed_options([shutil.which("chroot"), "--userspec=2379:2379", str(files)], files, "/usr/bin/holdfastd", "/usr/bin/holdfast")


if __name__ == "__main__":
    unittest.main()
