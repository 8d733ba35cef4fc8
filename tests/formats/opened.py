"""Members of this version that run on the files of a release."""
import json
import re
import signal
import tarfile

import consul_data
import stored
from cluster import PATIENCE, Cluster


class Opened(Cluster):
    """Unpacks an archive that `make` wrote. `expected` describes the data, as the release itself found it."""

    def __init__(self, archive, members, *options):
        super().__init__(members=members, options=options)
        self.archive = archive
        with tarfile.open(archive) as files:
            self.expected = json.load(files.extractfile("expected.json"))
        self.password_file = self.dir / "password"
        self.password_file.write_text(stored.PASSWORD)
        self.has_authentication = bool(self.expected["tables"]["meta"][0].get("auth_mode"))
        if self.has_authentication:
            self.variables |= {"HOLDFAST_USER": "root", "HOLDFAST_PASSWORD_FILE": str(self.password_file)}

    def __enter__(self):
        self.unpack()
        return super().__enter__()

    def unpack(self):
        with tarfile.open(self.archive) as files:
            files.extractall(self.dir)

    def data(self, name):
        return self.dir / name

    def stop(self, number=signal.SIGTERM):
        """Returns the exit statuses. All members receive the signal together, so that none waits for a successor."""
        for name in self.names:
            self.servers[name].send_signal(number)
        return [self.servers[name].wait(PATIENCE) for name in self.names]

    def start_all(self):
        for name in self.names:
            self.start(name)

    def restart(self, number, *options):
        """Stops the running members with this signal, and starts all members with these options."""
        self.stop(number)
        self.options = options
        self.start_all()
        for name in self.names:
            self.await_ready(name)

    def consul(self):
        return consul_data.client(self.endpoint(self.names[0]), self.expected["root_token"])

    def has_risen(self):
        """Whether every member has reached the highest feature level of this version."""
        def is_newest(name):
            found = re.findall(r"event=feature_level level=(\d+) announced=(\d+)", self.log(name))
            return bool(found) and found[-1][0] == found[-1][1]
        return all(map(is_newest, self.names))
