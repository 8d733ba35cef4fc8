"""Bootstrap through a discovery service (docs/operating/deploying.md). No error case may create a second cluster."""
import signal

from cluster import Cluster, free_ports
from discovering import Discovering, DiscoveryCase
from with_users import WithUsers

KEY = "/holdfast/discovery/shop"


def members_of(service, size, *options):
    return Discovering("--discovery-endpoints", service.endpoints, "--discovery-token", "shop", "--discovery-size", size, *options)


def record(service):
    return service.ok("get", KEY)["entries"][0]["value"]


class Bootstrap(DiscoveryCase):
    def test_the_first_members_form_one_cluster_and_a_late_member_joins_as_its_error_describes(self):
        with Cluster(1) as service, members_of(service, 3) as cluster:
            for name in cluster.names:
                cluster.start(name)
            late = cluster.await_exit()
            initial = [name for name in cluster.names if name != late]
            self.assert_fails((cluster.servers[late].returncode, cluster.log(late)), 1, "already belongs to the cluster",
                              f"holdfast member add {late} {cluster.peer(late)}", "--join")
            for name in initial:
                cluster.await_ready(name)
                self.assertEqual(cluster.member_names(name), initial)

            cluster.ok("member", "add", late, cluster.peer(late), "--learner", endpoints=cluster.endpoint(initial[0]))
            cluster.options = ["--join", cluster.endpoint(initial[0])]
            cluster.bootstrap(late)
            self.assertEqual(cluster.member_names(late), cluster.names)

    def test_a_member_that_restarts_during_bootstrap_registers_once(self):
        with Cluster(1) as service, members_of(service, 2) as cluster:
            cluster.start("n1")
            cluster.await_log("n1", "event=discovery_waiting")
            self.assertRegex(cluster.log("n1"), f"size=2 missing=1 found=\"?n1={cluster.peer('n1')}")
            first = record(service)
            self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            cluster.start("n1")
            cluster.await_log("n1", "missing=1")
            self.assertEqual(record(service), first)

            cluster.wipe("n1")
            cluster.start("n1")
            cluster.await_log("n1", "missing=1")
            self.assertEqual(record(service).count("member "), 1)

            cluster.kill("n1")
            cluster.start("n2")
            cluster.await_log("n2", "event=waiting_for_founders names=n1")
            cluster.bootstrap("n1")
            self.assertEqual(cluster.member_names("n1"), ["n1", "n2"])

    def test_a_later_start_does_not_need_the_service(self):
        with Cluster(1) as service, members_of(service, 1) as cluster:
            cluster.bootstrap("n1")
            cluster.ok("put", "kept", "yes", endpoints=cluster.endpoint("n1"))
            service.kill("n1")
            cluster.kill("n1")
            cluster.bootstrap("n1")
            self.assertEqual(cluster.ok("get", "kept", endpoints=cluster.endpoint("n1"))["entries"][0]["value"], "yes")
            self.assertNotIn("event=discovery", cluster.log("n1"))

    def test_a_member_waits_for_the_service_and_tries_every_endpoint(self):
        with Cluster(1) as service, members_of(service, 1) as cluster:
            service.kill("n1")
            cluster.start("n1", "--discovery-endpoints", f"127.0.0.1:{free_ports(1)[0]},{service.endpoints}")
            cluster.await_log("n1", f"the discovery service at {service.endpoints} is unavailable")
            service.start("n1")
            cluster.await_ready("n1")

    def test_a_registered_member_does_not_bootstrap_alone_without_the_discovery_options(self):
        with Cluster(1) as service, members_of(service, 2) as cluster:
            cluster.start("n1")
            cluster.await_log("n1", "event=discovery_waiting")
            cluster.kill("n1")
            options, cluster.options = cluster.options, []
            self.assert_fails(cluster.failure("n1"), 2, "discovery that is not finished", "same discovery options")
            cluster.options = options
            cluster.bootstrap("n1", "n2")
            self.assertEqual(cluster.member_names("n1"), ["n1", "n2"])

    def test_endpoints_of_two_services_are_rejected(self):
        with Cluster(1) as service, Cluster(1, token="another") as other, members_of(service, 1) as cluster:
            failure = cluster.failure("n1", "--discovery-endpoints", f"{service.endpoints},{other.endpoints}")
            self.assert_fails(failure, 2, "belong to different clusters", service.endpoints, other.endpoints)
            self.assertNotEqual(service.run("get", KEY).status, 0)

    def test_a_member_whose_peer_port_is_in_use_does_not_register(self):
        with Cluster(1) as service, members_of(service, 1) as cluster:
            self.assertIn("--peer-listen: cannot listen", cluster.failure("n1", "--peer-listen", service.endpoints)[1])
            self.assertNotEqual(service.run("get", KEY).status, 0)
            cluster.bootstrap("n1")

    def test_members_bootstrap_from_a_backup_and_an_unreadable_backup_is_not_registered(self):
        with Cluster(1) as service, members_of(service, 2) as cluster:
            service.ok("put", "kept", "yes")
            service.ok("snapshot", "save", service.dir / "backup")
            self.assertIn("absent", cluster.failure("n1", "--restore", service.dir / "absent")[1])
            self.assertNotEqual(service.run("get", KEY).status, 0)
            cluster.options += ["--restore", service.dir / "backup"]
            cluster.bootstrap("n1", "n2")
            self.assertEqual(cluster.ok("get", "kept", endpoints=cluster.endpoint("n2"))["entries"][0]["value"], "yes")

    def test_the_options_can_be_in_the_configuration_file(self):
        with Cluster(1) as service, Discovering() as cluster:
            config = cluster.dir / "holdfast.toml"
            config.write_text(f'discovery-endpoints = ["{service.endpoints}"]\ndiscovery-token = "shop"\ndiscovery-size = 1\n')
            cluster.start("n1", "--config", config)
            cluster.await_ready("n1")
            self.assertIn(f"member n1={cluster.peer('n1')} ", record(service))

    def test_a_survivor_with_discovery_options_can_force_a_new_cluster(self):
        with Cluster(1) as service, members_of(service, 2) as cluster:
            cluster.bootstrap("n1", "n2")
            cluster.ok("put", "kept", "yes", endpoints=cluster.endpoint("n1"))
            cluster.kill("n2")
            cluster.kill("n1")
            cluster.start("n1", "--force-new-cluster")
            cluster.await_ready("n1")
            self.assertEqual(cluster.member_names("n1"), ["n1"])


class NoSecondCluster(DiscoveryCase):
    def test_a_used_token_rejects_wiped_and_new_members_even_after_its_cluster_is_gone(self):
        with Cluster(1) as service, members_of(service, 2) as cluster:
            cluster.bootstrap("n1", "n2")
            complete = record(service)
            for name in ("n1", "n2"):
                cluster.wipe(name)
                self.assert_fails(cluster.failure(name), 1, "registered with a different data directory", f"holdfast member remove {name}")
            for size in (1, 2, 3):
                self.assert_fails(cluster.failure("n3", "--discovery-size", size), 1, "already belongs to the cluster",
                                  "new --discovery-token")
            self.assertEqual(record(service), complete)
            cluster.start("n3", "--discovery-token", "new", "--discovery-size", 1)
            cluster.await_ready("n3")

    def test_a_member_that_lost_only_its_databases_is_rejected(self):
        with Cluster(1) as service, members_of(service, 1) as cluster:
            cluster.bootstrap("n1")
            cluster.kill("n1")
            for path in (cluster.dir / "n1").glob("*.db*"):
                path.unlink()
            self.assert_fails(cluster.failure("n1"), 1, "registered with a different data directory")

    def test_a_member_with_a_different_size_or_a_taken_name_is_not_registered(self):
        with Cluster(1) as service, members_of(service, 3) as cluster:
            cluster.start("n1")
            cluster.await_log("n1", "missing=2")
            before = record(service)
            for size in (1, 2, 5):
                self.assert_fails(cluster.failure("n2", "--discovery-size", size), 2, "first used with size 3", f"--discovery-size {size}")
            self.assert_fails(cluster.failure("n2", "--name", "n1"), 2, "is already registered", "its own --name")
            self.assert_fails(cluster.failure("n2", "--peer-advertise", cluster.peer("n1")), 2, "is already registered")
            self.assertEqual(record(service), before)

    def test_a_waiting_member_exits_if_the_record_is_lost(self):
        with Cluster(1) as service, members_of(service, 2) as cluster:
            cluster.start("n1")
            cluster.await_log("n1", "missing=1")
            service.ok("del", KEY)
            self.assertEqual(cluster.await_exit(), "n1")
            self.assertIn("the discovery service lost the record", cluster.log("n1"))

    def test_a_key_with_other_content_is_not_overwritten(self):
        with Cluster(1) as service, members_of(service, 1) as cluster:
            service.ok("put", KEY, "size matters")
            self.assert_fails(cluster.failure("n1"), 1, "does not contain a discovery record")
            self.assertEqual(record(service), "size matters")


class Credentials(DiscoveryCase):
    def test_a_member_presents_its_client_certificate(self):
        with Cluster(1, tls=True) as service, members_of(service, 1) as cluster:
            certs = service.certs("client", "client")
            cluster.start("n1", "--discovery-ca", certs / "ca.pem")
            cluster.await_log("n1", "event=discovery_unavailable")
            cluster.kill("n1")
            self.assert_fails(cluster.failure("n1", "--discovery-ca", certs / "absent.pem"), 2, "absent.pem")
            cluster.start("n1", "--discovery-ca", certs / "ca.pem", "--discovery-cert", certs / "cert.pem",
                          "--discovery-key", certs / "key.pem")
            cluster.await_ready("n1")

    def test_a_member_does_not_register_at_a_service_that_it_cannot_verify(self):
        with Cluster(1, tls=True) as secure, Cluster(1) as plain, members_of(secure, 1) as cluster:
            certs = secure.certs("client", "client")
            identity = ("--discovery-cert", certs / "cert.pem", "--discovery-key", certs / "key.pem")
            for options in ((*identity, "--discovery-ca", cluster.certs("other", "client") / "ca.pem"),
                            (*identity, "--discovery-tls"),
                            ("--discovery-endpoints", plain.endpoints, "--discovery-tls")):
                cluster.start("n1", *options)
                cluster.await_log("n1", "event=discovery_unavailable")
                self.assertRegex(cluster.log("n1"), "event=discovery_unavailable .*(TLS|certificate)")
                cluster.kill("n1")
            for service in (secure, plain):
                self.assertNotEqual(service.run("get", KEY).status, 0)

    def test_a_waiting_member_logs_in_again_if_its_login_is_revoked(self):
        with WithUsers(1) as service, members_of(service, 2) as cluster:
            service.add_user("ana", f"read,write keys:{KEY}")
            service.enable()
            cluster.options += ["--discovery-user", "ana", "--discovery-password-file", service.password_file("ana")]
            cluster.start("n1")
            cluster.await_log("n1", "missing=1")
            service.ok("user", "token", "ana", "--revoke")
            cluster.bootstrap("n2")
            cluster.await_ready("n1")
            service.check_no_secret(cluster.log("n1").encode(), "the log")

    def test_a_member_logs_in_and_needs_permission_on_its_key(self):
        with WithUsers(1) as service, members_of(service, 1) as cluster:
            service.add_user("ana", f"read,write keys:{KEY}")
            service.enable()
            login = ("--discovery-user", "ana", "--discovery-password-file")
            password = service.password_file("ana")
            self.assert_fails(cluster.failure("n1"), 1, "requires authentication", "--discovery-user")
            self.assert_fails(cluster.failure("n1", *login, password, "--discovery-token", "bank"), 1,
                              "permission on the key /holdfast/discovery/bank")
            self.assert_fails(cluster.failure("n1", *login, service.file("wrong", "not the password")), 1, "rejected the login")
            cluster.start("n1", *login, password)
            cluster.await_ready("n1")


class InvalidOptions(DiscoveryCase):
    def test_incomplete_or_contradictory_options_are_rejected_before_the_data_directory_exists(self):
        unused = f"127.0.0.1:{free_ports(1)[0]}"
        service = f"--discovery-endpoints {unused} --discovery-token t"
        valid = f"{service} --discovery-size 3"
        cases = {
            service: "requires --discovery-size",
            f"--discovery-endpoints {unused} --discovery-size 3": "requires --discovery-token",
            "--discovery-token t": "requires --discovery-endpoints",
            "--discovery-size 3": "requires --discovery-endpoints or --discovery-srv",
            f"--discovery-dns-server {unused}": "requires --discovery-srv",
            "--discovery-dns-server localhost:53": "must be an IP address",
            "--discovery-srv a..test": "not a valid domain",
            f"{service} --discovery-size 0": "between 1 and 7",
            f"{service} --discovery-size 8": "between 1 and 7",
            f"{valid} --discovery-token a/b": "not a valid token",
            f"{valid} --discovery-srv a.test": "cannot be combined with --discovery-srv",
            f"{valid} --cluster n1={unused}": "cannot be combined with --cluster",
            f"{valid} --join {unused}": "cannot be combined with --join",
            f"{valid} --discovery-user ana": "must be set together",
            f"{valid} --discovery-cert cert.pem": "must be set together",
            f"{valid} --peer-listen 0.0.0.0:1": "set --peer-advertise",
            f"{valid} --peer-listen 127.0.0.1:0": "port 0",
        }
        with Discovering() as cluster:
            for options, phrase in cases.items():
                with self.subTest(options):
                    self.assert_fails(cluster.failure("n1", *options.split()), 2, phrase)
                    self.assertFalse((cluster.dir / "n1").exists())


class Joining(DiscoveryCase):
    def test_a_joining_member_logs_the_endpoints_that_do_not_respond(self):
        with Discovering() as cluster:
            cluster.start("n2", "--join", cluster.endpoint("n1"))
            cluster.await_log("n2", f"event=join_waiting missing={cluster.endpoint('n1')}")

    def test_a_joining_member_logs_the_voters_that_are_not_connected(self):
        with Discovering() as cluster:
            cluster.bootstrap("n1")
            cluster.ok("member", "add", "n2", cluster.peer("n2"), "--learner", endpoints=cluster.endpoint("n1"))
            secret = cluster.dir / "secret"
            secret.write_text("a secret that n1 does not have, so that n2 cannot connect")
            cluster.start("n2", "--join", cluster.endpoint("n1"), "--peer-secret-file", secret)
            cluster.await_log("n2", "event=join_waiting")
            self.assertRegex(cluster.log("n2"), f"event=join_waiting missing=\"?n1={cluster.peer('n1')}")
