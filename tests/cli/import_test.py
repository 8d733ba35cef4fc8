"""import: all that a file changes or nothing, and nobody else's changes undone."""
import json
import subprocess
import unittest

from single_node import SingleNode


class Import(SingleNode):
    def setUp(self):
        self.name = self.id().rsplit(".", 1)[1]
        self.path = self.cluster.dir / self.name

    def put(self, values):
        for key, value in values.items():
            revision = self.ok("put", f"{self.name}/{key}", value)["revision"]
        return revision

    def values(self):
        return {entry["key"].split("/", 1)[1]: entry["value"] for entry in self.ok("get", f"{self.name}/", "--prefix")["entries"]}

    def write(self, values, **head):
        entries = [{"key": key, "value": value} for key, value in values.items()]
        self.path.write_text(json.dumps({"prefix": f"{self.name}/", "entries": entries} | head), encoding="utf-8")

    def edit(self, before, after):
        text = self.path.read_text(encoding="utf-8")
        self.assertIn(before, text)
        self.path.write_text(text.replace(before, after), encoding="utf-8")

    def test_one_value_that_is_too_large_stops_all(self):
        self.put({"a": "old"})
        self.write({"a": "new", "b": "x" * 1_700_000, "c": "new"})
        for words in (("--dry-run",), ()):
            self.assert_refused(self.run_cli("import", self.path, *words), 1, f"{self.name}/b cannot be written, so no keys were changed")
        self.assertEqual(self.values(), {"a": "old"})

    def test_a_key_that_is_too_long_or_empty_stops_all(self):
        self.put({"a": "old"})
        self.write({"a": "new", "k" * 1_600_000: "1"})
        self.assertEqual(self.run_cli("import", self.path, "--dry-run").status, 1)
        self.write({"a": "new", "": "1"})
        self.assert_refused(self.run_cli("import", self.path, "--prefix", "", "--dry-run"), 1, "no keys were changed")
        self.assertEqual(self.values(), {"a": "old"})

    def test_the_files_of_applications_are_recognized_by_their_names(self):
        self.path.mkdir()
        nested = {"db/host": "a", "v": "1.10"}
        for name, text, expected in (("app.json", '{"db": {"host": "a"}, "v": 1.10}', nested),
                                     ("APP.YML", "db:\n  host: a\nv: 1.10\n", nested),
                                     ("app.toml", 'v = 1.10\n[db]\nhost = "a"\n', nested),
                                     ("app.properties", "db.host: a\n", {"db.host": "a"}),
                                     (".env.production", "HOST='a b'\n", {"HOST": "a b"})):
            with self.subTest(name):
                (self.path / name).write_text(text, encoding="utf-16", newline="\r\n")
                self.assert_refused(self.run_cli("import", self.path / name), 2, "--prefix is required")
                self.ok("import", self.path / name, "--prefix", f"{self.name}/", "--delete")
                self.assertEqual(self.values(), expected)

    def test_a_file_without_keys_or_a_damaged_export_deletes_nothing(self):
        self.put({"a": "1"})
        for suffix, text, message in ((".json", "{}", "contains no keys"), (".yaml", "---\napp: {}\n", "contains no keys"),
                                      (".toml", "[app]\n", "contains no keys"), (".properties", "# a=1\n", "contains no keys"),
                                      (".json", '{"prefix": "a/", "revision": 3}', "no list of keys")):
            path = self.path.with_suffix(suffix)
            path.write_text(text, encoding="utf-8")
            self.assert_refused(self.run_cli("import", path, "--prefix", f"{self.name}/", "--delete"), 2, message)
        self.assertEqual(self.values(), {"a": "1"})

    def test_profiles_or_numbers_select_the_documents_of_a_file(self):
        self.path.write_bytes(b"# gr\xf6\xdfe\na: 1\n---\nspring.profiles: prod & eu\na: 2\n---\nspring.profiles: dev\na: 3\n")
        words = (self.path, "--prefix", f"{self.name}/", "--format", "yaml")
        for options, value in (("--profile prod,eu", "2"), ("--profile prod", "1"), ("--profile eu --profile prod", "2"),
                               ("--document 1,3", "3")):
            self.ok("import", *options.split(), *words)
            self.assertEqual(self.values(), {"a": value})
        for options in ((), ("--profile", ""), ("--profile", "dev", "--document", "1")):
            self.assert_refused(self.run_cli("import", *words, *options), 2, "--profile")
        self.assert_refused(self.run_cli("import", self.path, "--profile", "dev"), 2, "--format")

    def test_later_files_override_earlier_files_in_one_revision(self):
        self.path.mkdir()
        base, prod = self.path / "application [a,b].yml", self.path / "application-prod.properties"
        base.write_text("db: {url: dev, max-size: 1}\nhosts: [a, b]\nkept: 1\ndebug: 1\n")
        prod.write_text("db.url=prod\ndb.maxSize=9\nhosts[0]=c\n")
        (self.path / "last.yml").write_text("debug:\n")
        words = ("import", base, prod, self.path / "last.yml", "--prefix", f"{self.name}/")
        before = self.put({"old": "1"})
        done = self.run_cli(*words, "--delete", "--profile", "prod")
        self.assertEqual((done.status, b"--profile" in done.err), (0, False), done)
        self.assertEqual(self.values(), {"db.url": "prod", "db.maxSize": "9", "hosts[0]": "c", "kept": "1"})
        self.assertEqual(self.put({"next": "1"}), before + 2)
        self.assert_refused(self.run_cli(*words, "--merge"), 2, "only one PATH")
        self.assert_refused(self.run_cli("import", base, "missing.yml", "--prefix", "a/"), 2, "missing.yml")
        prod.write_text("")
        self.assert_refused(self.run_cli(*words, "--delete"), 2, "contains no keys")

    def import_files(self, files, *options):
        self.path.mkdir(exist_ok=True)
        for name, text in files.items():
            (self.path / name).write_text(text)
        done = self.run_cli("import", *(self.path / name for name in files), "--prefix", f"{self.name}/", "--delete", *options)
        self.assertEqual(done.status, 0, done)
        return done.err

    def test_several_files_share_their_profiles(self):
        files = {"a.yml": "spring.profiles.group.prod: proddb\n",
                 "b.yml": "url: dev\n---\nspring.config.activate.on-profile: proddb\nurl: prod\n"}
        self.assertNotIn(b"--profile", self.import_files(files, "--profile", "prod"))
        self.assertEqual(self.values()["url"], "prod")
        self.assertIn(b"none of the files mentions --profile prdo", self.import_files(files, "--profile", "prdo"))

    def test_only_the_names_of_springs_formats_have_several_spellings(self):
        self.import_files({"a.env": "http_proxy=a\nHTTP_PROXY=a\n", "b.env": "HTTP_PROXY=b\n"})
        self.assertEqual(self.values(), {"http_proxy": "a", "HTTP_PROXY": "b"})
        self.import_files({"a.json": '{"s_1_10": 1, "hosts": ["a", "b"]}', "b.json": '{"s_11_0": 2, "hosts": ["c"]}'}, "--index-lists")
        self.assertEqual(self.values(), {"s_1_10": "1", "s_11_0": "2", "hosts[0]": "c"})

    def test_lists_can_be_stored_with_indexes(self):
        self.path.write_text("a: [x, ~, [y]]\nb: [{c: 1, d: []}, {}]\n")
        words = ("import", self.path, "--prefix", f"{self.name}/", "--format", "yaml", "--profile", "default")
        self.assertIn(b"--index-lists", self.run_cli(*words, "--dry-run").err)
        self.assertNotIn(b"--index-lists", self.run_cli(*words, "--index-lists").err)
        self.assertEqual(self.values(), {"a[0]": "x", "a[1]": "", "a[2][0]": "y", "b[0]/c": "1", "b[0]/d": "", "b[1]": ""})

    def test_stored_keys_that_the_file_lacks_are_counted(self):
        self.put({"color": "blue", "db/host": "a", "db/user": "app"})
        self.write({"db/host": "b", "db/port": "1"})
        for words in (("--dry-run",), ()):
            self.assert_refused(self.run_cli("import", self.path, *words), 0, "2 keys not in the file", "--delete")
        for words in (("--delete",), ()):
            self.assertEqual(self.run_cli("import", self.path, *words).err, b"")

    def test_a_merge_compares_keys_on_all_pages(self):
        values = {str(number): "x" * 400_000 for number in range(8)}
        self.write(values)
        base = self.ok("import", self.path)["revision"]
        self.put({"0": "theirs", "6": "theirs"})
        del values["5"]
        self.write(values | {"7": "mine"}, revision=base)
        changes = self.ok("import", self.path, "--merge", "--delete")["changes"]
        self.assertEqual([change["key"] for change in changes], [f"{self.name}/5", f"{self.name}/7"])

    def test_a_merge_keeps_what_others_have_changed(self):
        self.put({"color": "blue", "timeout": "10s"})
        self.ok("export", f"{self.name}/", "--output", self.path)
        self.edit("blue", "green")
        self.put({"timeout": "30s", "new": "1"})
        done = self.run_cli("import", self.path, "--merge", "--delete")
        self.assertEqual((done.status, done.err), (0, b""), done)
        self.assertEqual(self.values(), {"color": "green", "timeout": "30s", "new": "1"})

    def test_what_both_changed_is_refused_with_the_three_values(self):
        self.put({"color": "blue", "size": "1"})
        then = self.ok("export", f"{self.name}/", "--output", self.path)["revision"]
        self.edit("blue", "green")
        self.edit('"1"', '"2"')
        self.put({"color": "red"})
        done = self.run_cli("import", self.path, "--merge")
        self.assertEqual((done.status, done.out), (1, b""), done)
        lines = done.err.decode().splitlines()
        self.assertIn("changes 1 key that other clients have also changed", lines[0])
        self.assertEqual(lines[1].split(), ["KEY", "REVISION", str(then), str(self.path), "PRESENT"])
        self.assertEqual(lines[2].split(), [f"{self.name}/color", "blue", "green", "red"])
        self.assertEqual(self.values(), {"color": "red", "size": "1"})

    def test_without_a_merge_the_file_holds_and_what_goes_is_named(self):
        self.put({"color": "blue", "timeout": "10s"})
        self.ok("export", f"{self.name}/", "--output", self.path)
        self.put({"timeout": "30s"})
        done = self.run_cli("import", self.path)
        self.assertEqual(done.status, 0, done)
        self.assertIn(f"{self.name}/timeout", done.err.decode())
        self.assertIn("--merge", done.err.decode())
        self.assertEqual(self.values(), {"color": "blue", "timeout": "10s"})

    def test_a_file_that_does_not_say_when_it_was_exported_needs_a_base(self):
        then = self.put({"COLOR": "blue", "TIMEOUT": "10s"})
        self.put({"TIMEOUT": "30s"})
        self.path.write_text("COLOR=green\nTIMEOUT=10s\n", encoding="utf-8")
        words = ("import", "--format", "env-file", "--prefix", f"{self.name}/", self.path, "--merge")
        self.assert_refused(self.run_cli(*words), 2, "--base")
        self.ok(*words, "--base", then)
        self.assertEqual(self.values(), {"COLOR": "green", "TIMEOUT": "30s"})

    def test_a_file_of_another_cluster_cannot_be_merged(self):
        self.put({"color": "blue"})
        self.write({"color": "green"}, revision=1, cluster_id="0000000000000abc")
        self.assert_refused(self.run_cli("import", self.path, "--merge"), 1, "another cluster")
        self.ok("import", self.path)
        self.assertEqual(self.values(), {"color": "green"})

    def test_a_file_of_a_lost_history_cannot_be_merged(self):
        self.put({"color": "blue"})
        self.ok("export", f"{self.name}/", "--output", self.path)
        self.edit('"blue"', '"green"')
        self.ok("import", self.path, "--merge", "--dry-run")
        self.edit(json.loads(self.path.read_text())["epoch"], "0000000000000abc")
        self.assert_refused(self.run_cli("import", self.path, "--merge"), 1, "lost its data")
        self.assertEqual(self.values(), {"color": "blue"})

    def test_delete_with_a_prefix_without_its_slash_spares_the_neighbors(self):
        self.put({"color": "blue"})
        self.path.write_text("color: green\n")
        self.assert_refused(self.run_cli("import", self.path, "--format", "yaml", "--prefix", self.name, "--delete"), 2, f"{self.name}/")
        self.assertEqual(self.values(), {"color": "blue"})

    def test_a_prefix_without_its_slash_is_refused(self):
        self.path.mkdir()
        (self.path / "color").write_text("blue\n", encoding="utf-8")
        self.assert_refused(self.run_cli("import", "--format", "dir", "--prefix", self.name, self.path), 2, f"{self.name}color", f"{self.name}/")

    def test_a_prefix_without_its_slash_is_used_with_a_warning(self):
        self.write({"port": "80", "user": "app"})
        prefix = f"{self.name}-staging"
        warning = f"warning: with --prefix {prefix}, port becomes the key {prefix}port; did you mean --prefix {prefix}/?"
        for words, created in ((("--dry-run",), []), ((), [f"{prefix}port", f"{prefix}user"])):
            self.assert_refused(self.run_cli("import", self.path, "--prefix", prefix, *words), 0, warning)
            self.assertEqual([entry["key"] for entry in self.ok("get", prefix, "--prefix")["entries"]], created)
        self.write({"port": "81"})
        done = self.run_cli("import", self.path, "--prefix", prefix)
        self.assertEqual(done.status, 0, done)
        self.assertNotIn(b"warning", done.err, "the key already exists")

    def test_the_warning_suggests_the_separator_that_fits_the_file(self):
        for recorded, key, prefix, suggested in (("prod.", "port", "staging", "staging."), ("", "port", "staging", "staging/"),
                                                 ("prod", "/port", "staging/", "staging")):
            with self.subTest(recorded=recorded):
                self.write({key: "80"}, prefix=recorded)
                self.assert_refused(self.run_cli("import", self.path, "--prefix", prefix, "--dry-run"), 0, f"did you mean --prefix {suggested}?")
        self.path.write_text("PORT=80\n", encoding="utf-8")
        for name in ("dotenv", "env-file"):
            done = self.run_cli("import", self.path, "--format", name, "--prefix", "staging", "--dry-run")
            self.assert_refused(done, 0, "stagingPORT", "did you mean --prefix staging/?")

    def test_a_prefix_that_fits_the_keys_causes_no_warning(self):
        for recorded, key, prefix in (("prod/", "port", "staging/"), ("prod/", "port", "STAGING_"), ("prod/", "port", "staging."),
                                      ("prod/", "port", "staging-"), ("prod/", "port", "staging:"), ("prod/", "fresh", ""),
                                      ("prod", "/port", "staging"), ("web", "1/port", "db"), ("prod/", "/port", "staging/")):
            with self.subTest(recorded=recorded, key=key, prefix=prefix):
                self.write({key: "80"}, prefix=recorded)
                done = self.run_cli("import", self.path, "--prefix", prefix, "--dry-run")
                self.assertEqual(done.status, 0, done)
                self.assertNotIn(b"warning", done.err)

    def test_variables_may_be_joined_to_their_prefix(self):
        for name in ("color", "size"):
            self.ok("put", self.name + name, "1")
        for name in ("dotenv", "env-file"):
            self.ok("export", self.name, "--format", name, "--output", self.path)
            done = self.run_cli("import", "--format", name, "--prefix", self.name, self.path, text=True)
            self.assertEqual((done.status, done.out), (0, b"nothing to change\n"), done)

    def test_more_than_a_message_holds_is_written_in_parts(self):
        self.write({str(number): str(number) * 100_000 for number in range(10, 160)})
        done = self.run_cli("import", self.path)
        self.assertEqual(done.status, 0, done)
        self.assertEqual(len(self.values()), 150)

    def test_a_directory_in_git_is_edited_merged_and_imported_while_others_write(self):
        self.put({"color": "blue", "db/host": "a.example", "db/port": "5432", "motd": "one\ntwo\nthree"})
        export = ("export", f"{self.name}/", "--format", "dir", "--update", "--output", self.path)
        told = self.ok(*export)

        def git(*words):
            done = subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-C", self.path, *words], capture_output=True,
                                  check=False, timeout=60)
            self.assertEqual(done.returncode, 0, done)

        git("init", "-b", "main")
        git("remote", "add", "origin", "https://user:secret-token@git.example/config")
        git("add", "--all")
        git("commit", "-m", "exported")
        git("checkout", "-b", "edit")
        (self.path / "color").write_text("green\n", encoding="utf-8")
        (self.path / "db" / "port").unlink()
        (self.path / "db" / "user").write_text("app\n", encoding="utf-8")
        git("add", "--all")
        git("commit", "-m", "edited")
        git("checkout", "main")
        (self.path / "motd").write_text("one\r\n2\r\nthree\r\n", encoding="utf-8", newline="")
        git("commit", "-a", "-m", "edited by another, on Windows")
        git("merge", "edit")

        self.put({"db/host": "b.example", "extra": "1"})
        words = ("import", self.path, "--format", "dir", "--prefix", f"{self.name}/", "--merge", "--delete", "--base", told["revision"])
        self.ok(*words)
        expected = {"color": "green", "db/host": "b.example", "db/user": "app", "extra": "1", "motd": "one\n2\nthree"}
        self.assertEqual(self.values(), expected)
        self.ok(*export)  # the next night
        self.assertEqual((self.path / "db" / "host").read_bytes(), b"b.example\n")
        self.assertTrue((self.path / ".git" / "HEAD").exists())
        self.assertEqual(self.values(), expected)


if __name__ == "__main__":
    unittest.main()
