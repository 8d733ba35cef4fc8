"""Clusters with users, and commands and HTTP requests as one of them."""
import base64
import http.client
import json
import shutil
import subprocess
import unittest

from changing import Changing
from cluster import PATIENCE, eventually

needs_openssl = unittest.skipUnless(shutil.which("openssl"), "the openssl program is not installed")


def password_of(user):
    return f"sésame: {user} 7391"


def basic(user, password=None):
    return "Basic " + base64.b64encode(f"{user}:{password or password_of(user)}".encode()).decode()


def bearer(token_file):
    return "Bearer " + token_file.read_text().splitlines()[0]


def request(address, path, body=None, authorization=None, source="127.0.0.1"):
    """Returns: the answer, whose body is still to be read. Use it in `with`."""
    host, port = address.rsplit(":", 1)
    link = http.client.HTTPConnection(host, int(port), timeout=PATIENCE, source_address=(source, 0))
    try:
        link.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body),
                     {"Authorization": authorization} if authorization else {})
        answer = http.client.HTTPResponse(link.sock)
        answer.begin()
        return answer
    finally:
        link.close()  # the answer keeps the socket


class WithUsers(Changing):
    """After enable(), commands that name no user are root's. No command may print a password or a token as an error."""

    def __init__(self, *words, **more):
        super().__init__(*words, **more)
        self.secrets = {password_of("").split()[0]}

    def file(self, name, text):
        (self.dir / name).write_text(text, encoding="utf-8")
        return self.dir / name

    def password_file(self, user):
        path = self.dir / f"{user}.password"
        return path if path.exists() else self.file(path.name, password_of(user) + "\n")

    def options_of(self, user):
        return ("--user", user, "--password-file", self.password_file(user))

    def add_user(self, user, *rights):
        """With a role of the same name. `rights`: each as the words of `role grant`."""
        self.ok("role", "add", user)
        self.ok("user", "add", user, "--password-file", self.password_file(user))
        for right in rights:
            self.ok("role", "grant", user, *right.split())
        self.ok("user", "grant", user, user)

    def enable(self, *words):
        """Returns: what `auth enable` left behind."""
        self.add_user("root")
        self.variables["HOLDFAST_TOKEN_FILE"] = str(self.issue("root"))
        done = self.run("auth", "enable", *words)
        assert done.status == 0, done
        return done

    def issue(self, user, ttl="1h"):
        """Returns: a file with a new token."""
        token = self.ok("user", "token", user, "--ttl", ttl)["token"]
        self.secrets.add(token.split(".")[0])
        return self.file(f"token-{len(self.secrets)}", token + "\n")

    def log_in(self, user):
        """Returns: a file with the token of a new login."""
        path = self.dir / f"login-{len(self.secrets)}"
        self.ok("login", user, "--password-file", self.password_file(user), "--token-file", path)
        self.secrets.add(path.read_text().split(".")[0])
        return path

    def certificate(self, common_name, other_name):
        """Returns: the directory of a client whose certificate is from the clients' authority, and names no usage."""
        directory = self.certs(common_name, "client")
        subprocess.run(["openssl", "req", "-x509", "-key", directory / "key.pem", "-out", directory / "cert.pem", "-subj", f"/CN={common_name}",
                        "-CA", directory / "ca.pem", "-CAkey", directory.parent / "ca-key.pem", "-addext", f"subjectAltName={other_name}",
                        "-addext", "basicConstraints=CA:FALSE"], check=True, capture_output=True)
        return directory

    def credentials(self, who):
        """`who`: a user, a token's file, or None for nobody."""
        if isinstance(who, str):
            return self.options_of(who)
        return ("--token-file", who or "")

    def run(self, *words, **how):
        done = super().run(*words, **how)
        self.check_no_secret(done.err, words)
        return done

    def run_as(self, who, *words, **how):
        return self.run(*words, options=self.credentials(who), **how)

    def ok_as(self, who, *words, **how):
        return self.ok(*words, options=self.credentials(who), **how)

    def spawn_as(self, who, *words, **how):
        return self.spawn(*words, options=("-o", "json", *self.credentials(who)), **how)

    def refusal(self, who, *words, **how):
        """Runs a command that must be refused. Returns: its one line."""
        done = self.run_as(who, *words, **how)
        assert (done.status, done.out, done.err.count(b"\n")) == (1, b"", 1), done
        return done.err.decode()

    def check_no_secret(self, content, where):
        for secret in self.secrets:
            assert secret.encode() not in content, f"a secret is in {where}"

    def post(self, method, body, authorization=None, member="n1", **how):
        """Returns: the status and the JSON of /v1/METHOD."""
        with request(self.endpoint(member), "/v1/" + method, body, authorization, **how) as answer:
            text = answer.read()
        if answer.status != 200:
            self.check_no_secret(text, method)
        return answer.status, json.loads(text)

    def watch_as(self, who, key, **how):
        """Returns: a watch of `key` that has begun."""
        watch = self.spawn_as(who, "watch", key, "--from-revision", self.ok("put", key, "begun")["revision"], **how)
        assert watch.json()["value"] == "begun"
        return watch

    def lock(self, name):
        """Returns: its holders and its queue."""
        found = self.ok("locks", name)["locks"]
        return (found[0]["holders"], found[0]["queue"]) if found else ([], [])
